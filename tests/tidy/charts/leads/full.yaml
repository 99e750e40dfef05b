replicas: 5
image: {repository: registry.example.org/qonnect, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
imagePullSecrets: [{name: registry}]
config:
  repository: {url: https://github.com/example/fleet.git, poll: 1m}
  forge: {github: {app: {id: 1234, keyFile: /etc/qonnect-secrets/github/app.pem}}}
feeds: [{provider: energyCharts}, {provider: electricityMaps, secretName: qonnect-maps, zones: [DE]}]
extraSecrets: [github, example.org]
tls:
  hosts: [leads.example.org, 192.0.2.1, "2001:db8::1"]
  certManager: {enabled: true, clusters: [fog-1, edge-1]}
service:
  type: LoadBalancer
  port: 443
  loadBalancerClass: example.org/internal
  loadBalancerSourceRanges: [10.0.0.0/8]
  annotations: {example.org/pool: leads}
persistence: {size: 10Gi, storageClassName: fast}
backups: {claimName: qonnect-backups, every: 30m, keep: 96}
logs: {format: json, level: debug}
networkPolicy: {from: [{ipBlock: {cidr: 10.0.0.0/8}}]}
metrics:
  serviceMonitor: {enabled: true, labels: {release: prometheus}}
  prometheusRule: {enabled: true, labels: {release: prometheus}}
  dashboard: {enabled: true}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: infra, operator: Exists}]
priorityClassName: system-cluster-critical
commonLabels: {team: platform}
podAnnotations: {example.org/note: leads}
podLabels: {example.org/zone: a}
extraEnv: [{name: HTTPS_PROXY, value: "http://proxy:3128"}]
fullnameOverride: fleet
