# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata:
  name: fog-performance
  labels: {profile: performance, arch: arm64}
spec:
  tier: fog
  region: Europe/Berlin
  defaults:
    energy: 0.0027335 # kWh per vCPU-hour
    price: 32.7726 # currency per node-hour
    bandwidth: 100G # bit/s
  # Counts until an agent has reported the real nodes.
  nodes:
    - {name: fog-performance-worker, cpu: 10, memory: 12529553408, storage: 6261530624}
