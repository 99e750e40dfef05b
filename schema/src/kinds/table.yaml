# The kinds that QONNECT knows, in the format of `kinds` in fleet.yaml.

# Kubernetes. Its other kinds have neither data nor pods. Agents assess all of them by the rules of kstatus.
- {kind: Pod, data: false, podTemplate: ""}
- {kind: ReplicationController, data: false, podTemplate: /spec/template}
- {kind: Deployment.apps, data: false, podTemplate: /spec/template, replicas: /spec/replicas}
- {kind: StatefulSet.apps, data: false, podTemplate: /spec/template, replicas: /spec/replicas}
- {kind: ReplicaSet.apps, data: false, podTemplate: /spec/template, replicas: /spec/replicas}
- {kind: DaemonSet.apps, data: false, podTemplate: /spec/template}
- {kind: Job.batch, data: false, podTemplate: /spec/template}
- {kind: CronJob.batch, data: false, podTemplate: /spec/jobTemplate/spec/template}
- {kind: PersistentVolumeClaim, data: true}
- {kind: PersistentVolume, data: true}
- {kind: VolumeSnapshot.snapshot.storage.k8s.io, data: true}
- {kind: VolumeSnapshotContent.snapshot.storage.k8s.io, data: true}
- {kind: ServiceExport.multicluster.x-k8s.io, data: false}
- {kind: ServiceExport.networking.fleet.azure.com, data: false}
- {kind: ServiceExport.net.gke.io, data: false}

# Gateway API. A route has conditions for each of its parents. Controllers may leave those of a former parent behind.
- kind: GatewayClass.gateway.networking.k8s.io
  data: false
  current: status.conditions.exists(c, c.type == 'Accepted' && c.status == 'True')
- kind: Gateway.gateway.networking.k8s.io
  data: false
  current: status.conditions.exists(c, c.type == 'Programmed' && c.status == 'True')
- kind: HTTPRoute.gateway.networking.k8s.io
  data: false
  current: &route >-
    status.parents.exists(p, p.conditions.exists(c, c.type == 'Accepted' && c.status == 'True'
    && (!has(c.observedGeneration) || c.observedGeneration >= metadata.generation)))
    && !status.parents.exists(p, p.conditions.exists(c,
    (c.type == 'Accepted' && c.status != 'True' || c.type == 'ResolvedRefs' && c.status == 'False')
    && (!has(c.observedGeneration) || c.observedGeneration >= metadata.generation)))
- {kind: GRPCRoute.gateway.networking.k8s.io, data: false, current: *route}
- {kind: TLSRoute.gateway.networking.k8s.io, data: false, current: *route}
- {kind: TCPRoute.gateway.networking.k8s.io, data: false, current: *route}
- {kind: UDPRoute.gateway.networking.k8s.io, data: false, current: *route}
- {kind: ReferenceGrant.gateway.networking.k8s.io, data: false}
- {kind: BackendTLSPolicy.gateway.networking.k8s.io, data: false}
- {kind: ListenerSet.gateway.networking.k8s.io, data: false, current: "true"}

# Argo Rollouts
- kind: Rollout.argoproj.io
  data: false
  failed: status.phase == 'Degraded'
  current: status.phase == 'Healthy'
  podTemplate: /spec/template
  replicas: /spec/replicas
- {kind: AnalysisTemplate.argoproj.io, data: false}
- {kind: ClusterAnalysisTemplate.argoproj.io, data: false}

# Knative. `Ready` is Unknown while a Service starts, and False once it has failed.
# The kinds of Eventing stay unknown: it depends on the broker whether they hold undelivered events.
- kind: Service.serving.knative.dev
  data: false
  failed: status.conditions.exists(c, c.type == 'Ready' && c.status == 'False')
  current: &ready status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  podTemplate: /spec/template
- {kind: Configuration.serving.knative.dev, data: false, current: *ready, podTemplate: /spec/template}
- {kind: Route.serving.knative.dev, data: false, current: *ready}
- {kind: DomainMapping.serving.knative.dev, data: false, current: *ready}

# KEDA
- {kind: ScaledObject.keda.sh, data: false, current: *ready}
- {kind: ScaledJob.keda.sh, data: false, current: *ready}
- {kind: TriggerAuthentication.keda.sh, data: false}
- {kind: ClusterTriggerAuthentication.keda.sh, data: false}

# cert-manager
- {kind: Certificate.cert-manager.io, data: false, current: *ready}
- {kind: Issuer.cert-manager.io, data: false, current: *ready}
- {kind: ClusterIssuer.cert-manager.io, data: false, current: *ready}

# External Secrets
- {kind: ExternalSecret.external-secrets.io, data: false, current: *ready}
- {kind: ClusterExternalSecret.external-secrets.io, data: false, current: *ready}
- {kind: SecretStore.external-secrets.io, data: false, current: *ready}
- {kind: ClusterSecretStore.external-secrets.io, data: false, current: *ready}

# Sealed Secrets. Its controller can be told to write no status.
- kind: SealedSecret.bitnami.com
  data: false
  failed: status.conditions.exists(c, c.type == 'Synced' && c.status == 'False')

# Prometheus operator. Storage is optional, so agents observe the claims.
- kind: Prometheus.monitoring.coreos.com
  data: false
  current: &available status.conditions.exists(c, c.type == 'Available' && c.status == 'True')
- {kind: PrometheusAgent.monitoring.coreos.com, data: false, current: *available}
- {kind: Alertmanager.monitoring.coreos.com, data: false, current: *available}
- {kind: ThanosRuler.monitoring.coreos.com, data: false, current: *available}
- {kind: ServiceMonitor.monitoring.coreos.com, data: false}
- {kind: PodMonitor.monitoring.coreos.com, data: false}
- {kind: Probe.monitoring.coreos.com, data: false}
- {kind: ScrapeConfig.monitoring.coreos.com, data: false}
- {kind: PrometheusRule.monitoring.coreos.com, data: false}
- {kind: AlertmanagerConfig.monitoring.coreos.com, data: false}

# Istio
- {kind: VirtualService.networking.istio.io, data: false}
- {kind: DestinationRule.networking.istio.io, data: false}
- {kind: Gateway.networking.istio.io, data: false}
- {kind: ServiceEntry.networking.istio.io, data: false}
- {kind: Sidecar.networking.istio.io, data: false}
- {kind: EnvoyFilter.networking.istio.io, data: false}
- {kind: WorkloadEntry.networking.istio.io, data: false}
- {kind: WorkloadGroup.networking.istio.io, data: false}
- {kind: ProxyConfig.networking.istio.io, data: false}
- {kind: AuthorizationPolicy.security.istio.io, data: false}
- {kind: PeerAuthentication.security.istio.io, data: false}
- {kind: RequestAuthentication.security.istio.io, data: false}
- {kind: Telemetry.telemetry.istio.io, data: false}
- {kind: WasmPlugin.extensions.istio.io, data: false}

# CloudNativePG. A ScheduledBackup may own its backups.
- {kind: Cluster.postgresql.cnpg.io, data: true, current: *ready}
- kind: Database.postgresql.cnpg.io
  data: true
  current: "has(status.applied) ? status.applied : status.message == 'waiting for the cluster to become primary'"
- kind: Backup.postgresql.cnpg.io
  data: true
  failed: status.phase in ['failed', 'walArchivingFailing']
  current: status.phase == 'completed'
- {kind: ScheduledBackup.postgresql.cnpg.io, data: true}
- {kind: Pooler.postgresql.cnpg.io, data: false}
- {kind: ImageCatalog.postgresql.cnpg.io, data: false}
- {kind: ClusterImageCatalog.postgresql.cnpg.io, data: false}

# Strimzi. Deleting a KafkaTopic deletes its messages.
- {kind: Kafka.kafka.strimzi.io, data: true, current: *ready}
- kind: KafkaTopic.kafka.strimzi.io
  data: true
  current: status.conditions.exists(c, c.type in ['Ready', 'Unmanaged'] && c.status == 'True')
- {kind: KafkaNodePool.kafka.strimzi.io, data: true}
- {kind: KafkaUser.kafka.strimzi.io, data: false, current: *ready}
- {kind: KafkaConnect.kafka.strimzi.io, data: false, current: *ready}
- {kind: KafkaConnector.kafka.strimzi.io, data: false, current: *ready}
- {kind: KafkaBridge.kafka.strimzi.io, data: false, current: *ready}
- {kind: KafkaMirrorMaker2.kafka.strimzi.io, data: false, current: *ready}
