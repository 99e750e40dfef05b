# A comment that begins with `# --` describes the value below it. `make charts ARGS=--write` copies it to README.md.

# -- Number of leads: 1, 3 or 5. To change it later, see [below](#change-the-number-of-leads).
replicas: 3

image:
  # -- Required: the image of `qonnect`
  repository: ""
  # -- Default: the `appVersion` of the chart
  tag: ""
  # -- A digest such as `sha256:4c1d…`, which replaces the tag
  digest: ""
  # -- When nodes pull the image
  pullPolicy: IfNotPresent
# -- Secrets for the registry, such as `[{name: registry}]`
imagePullSecrets: []

# -- The configuration of the leads, with [all of its fields](../docs/leads.md#configuration). The chart adds `peers`, addresses and the paths of
# the Secrets below, unless you set them here.
config:
  repository:
    # -- Required: the URL of the Git repository that describes your fleet
    url: ""

git:
  # -- Secret with the access to Git, which must permit pushes: `token` for https, or `ssh-privatekey` and `known_hosts` for ssh
  secretName: ""

tls:
  # -- Secret with `tls.crt` and `tls.key` of an [authority](#certificates) that only you use. The leads issue certificates with it: for themselves,
  # and for clusters and people with a token.
  authoritySecretName: ""
  # -- Secret with `tls.crt`, `tls.key` and `ca.crt` for the leads. Required without an authority or cert-manager.
  secretName: ""
  # -- Further names and addresses in the URLs that agents and people use
  hosts: []
  certManager:
    # -- Let cert-manager issue all certificates
    enabled: false
    # -- An authority that [only you use](#certificates), such as `{kind: Issuer, name: fleet}`. Default: the chart creates one.
    issuerRef: {}
    # -- Clusters whose agents need a certificate
    clusters: []

tokens:
  # -- Secret with `tokens`: one line `IDENTITY TOKEN` for each client that has no certificate
  secretName: ""

signing:
  # -- Secret with `key`: the Ed25519 key that signs the commits of the leads
  secretName: ""

# -- [Feeds](../docs/feeds.md) of live rates, such as `[{provider: energyCharts}]`. `secretName` in an entry names a Secret with its `token`.
feeds: []

# -- Further Secrets to mount, for fields of `config`. Their files are in `/etc/qonnect-secrets/NAME`.
extraSecrets: []

service:
  # -- How agents and people reach the leads: `ClusterIP`, `NodePort` or `LoadBalancer`
  type: ClusterIP
  # -- Port of the Service
  port: 7480
  # -- Port on the nodes, for `NodePort`. Default: Kubernetes chooses one.
  nodePort: null
  # -- Class of the load balancer
  loadBalancerClass: ""
  # -- Addresses that may use the load balancer, such as `[10.0.0.0/8]`
  loadBalancerSourceRanges: []
  # -- Annotations of the Service
  annotations: {}

persistence:
  # -- Size of the volume of each lead
  size: 2Gi
  # -- Default: the default class of the cluster. Required if it has none, like new clusters of EKS.
  storageClassName: ""

backups:
  # -- A claim of yours, to which all leads write [backups](#backups). Default: no backups.
  claimName: ""
  # -- Time between two backups
  every: 1h
  # -- How many backups of each lead stay
  keep: 48

resources:
  # -- See [Resources](../docs/leads.md#resources)
  requests: {cpu: 200m, memory: 256Mi}
  # -- Limits of each lead
  limits: {memory: 512Mi}

logs:
  # -- `text` or `json`
  format: text
  # -- Filter as in `RUST_LOG`, such as `debug`
  level: ""

networkPolicy:
  # -- Only leads reach the port for leads, and only the clients below reach the API
  enabled: true
  # -- Clients that reach the API, as `from` of a NetworkPolicy. Default: all.
  from: []

metrics:
  # -- Secret with `tls.crt` and `tls.key` of the identity `reader`, for Prometheus. cert-manager creates it if it issues the certificates.
  readerSecretName: ""
  serviceMonitor:
    # -- Let the Prometheus operator collect the metrics
    enabled: false
    # -- Time between two samples
    interval: 30s
    # -- Labels by which your Prometheus selects the ServiceMonitor
    labels: {}
  prometheusRule:
    # -- Create the [alerts](#alerts)
    enabled: false
    # -- Labels by which your Prometheus selects the PrometheusRule
    labels: {}
  dashboard:
    # -- Create a ConfigMap with a dashboard for Grafana
    enabled: false
    # -- Labels by which the sidecar of Grafana finds the dashboard
    labels: {grafana_dashboard: "1"}

# -- Default: spread over nodes, and over zones if possible. The chart adds the selector of the pods.
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor}
  - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
# -- Affinity of the pods
affinity: {}
# -- Labels of the nodes that may run leads
nodeSelector: {}
# -- Tolerations of the pods
tolerations: []
# -- Priority of the pods
priorityClassName: ""
# -- Security context of the pods. Default: `restricted`, with 65532 as user, group and `fsGroup`. [OpenShift](#openshift) needs a change.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# -- Labels of all objects
commonLabels: {}
# -- Annotations of the pods
podAnnotations: {}
# -- Labels of the pods
podLabels: {}
# -- Environment variables, such as `[{name: HTTPS_PROXY, value: "http://proxy:3128"}]`
extraEnv: []
# -- Replaces the name of the chart in labels and names
nameOverride: ""
# -- Replaces the names of all objects
fullnameOverride: ""
