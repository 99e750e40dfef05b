# A comment that begins with `# --` describes the value below it. `make charts ARGS=--write` copies it to README.md.

image:
  # -- Required: the image of `qonnect-agent`
  repository: ""
  # -- Default: the `appVersion` of the chart
  tag: ""
  # -- A digest such as `sha256:4c1d…`, which replaces the tag
  digest: ""
  # -- When nodes pull the image
  pullPolicy: IfNotPresent
# -- Secrets for the registry, such as `[{name: registry}]`
imagePullSecrets: []

# -- The configuration of the agent, with [all of its fields](../README.md#configuration). The chart adds the paths of the Secrets below,
# unless you set them here.
config:
  # -- Required: the name of this cluster in `clusters/` of your repository
  cluster: ""
  # -- Required: URLs of the leads, such as `[https://leads.example.org:7480]`
  leads: []
  repository:
    # -- Required: the URL of the Git repository with the deploy branch
    url: ""

identity:
  # -- How the leads recognize this cluster: by a `certificate`, by a `token`, or by a certificate that the agent gets with a token for one use
  # (`join`)
  type: certificate
  # -- Required: a Secret with `ca.crt`, the authority of the leads, and either `tls.crt` and `tls.key`, or `token`. For `join` its name has to be
  # `qonnect-identity`.
  secretName: ""

git:
  # -- Secret with the access to Git, which should only permit reading: `token` for https, or `ssh-privatekey` and `known_hosts` for ssh.
  # Without it the agent gets releases from the leads alone, unless the repository is public.
  secretName: ""

# -- Further Secrets to mount, for fields of `config`. Their files are in `/etc/qonnect-secrets/NAME`.
extraSecrets: []

applications:
  # -- Further rules for the ClusterRole `qonnect-application`, for each kind that your applications use besides the usual ones
  rules: []
  # -- Names of the applications that may [manage this cluster](../README.md#trust-an-application), such as `[cert-manager]`
  trusted: []

# -- Number of agents, of which one acts and the others [stand by](../README.md#the-standby). `auto`: two, or one if the cluster has one node
replicas: auto

persistence:
  # -- Keep the copy of the last release on a volume instead of in a Secret, for very large releases. No agent stands by then. `auto`: only if the agent has a volume already
  enabled: auto
  # -- Size of the volume
  size: 1Gi
  # -- Default: the default class of the cluster. New clusters of EKS have none.
  storageClassName: ""

resources:
  # -- Requests of the agent
  requests: {cpu: 50m, memory: 32Mi}
  # -- Limits of the agent
  limits: {memory: 128Mi}

logs:
  # -- `text` or `json`
  format: text
  # -- Filter as in `RUST_LOG`, such as `debug`
  level: ""

networkPolicy:
  # -- Only probes and metrics reach the agent
  enabled: true

metrics:
  podMonitor:
    # -- Let the Prometheus operator collect the metrics
    enabled: false
    # -- Time between two samples
    interval: 30s
    # -- Labels by which your Prometheus selects the PodMonitor
    labels: {}
  prometheusRule:
    # -- Create the [alerts](#alerts)
    enabled: false
    # -- Labels by which your Prometheus selects the PrometheusRule
    labels: {}

# -- Affinity of the pods, besides their preference for different nodes
affinity: {}
# -- Labels of the nodes that may run the agent
nodeSelector: {}
# -- Tolerations of the pod
tolerations: []
# -- Priority of the pod
priorityClassName: ""
# -- Security context of the pod. For OpenShift, set `runAsUser`, `runAsGroup` and `fsGroup` to `null`.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# -- Labels of all objects
commonLabels: {}
# -- Annotations of the pod
podAnnotations: {}
# -- Labels of the pod
podLabels: {}
# -- Environment variables, such as `[{name: HTTPS_PROXY, value: "http://proxy:3128"}]`
extraEnv: []
# -- Replaces the name of the chart in labels and names
nameOverride: ""
# -- Replaces the names of the objects
fullnameOverride: ""
