# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata:
  name: cloud-cost
  labels: {profile: cost, arch: arm64}
spec:
  tier: cloud
  region: Europe/Berlin
  defaults:
    energy: 0.0025689 # kWh per vCPU-hour
    price: 0.0042 # currency per node-hour
    bandwidth: 5G # bit/s
  # Counts until an agent has reported the real nodes.
  nodes:
    - {name: cloud-cost-worker, cpu: 6, memory: 7160844288, storage: 4114046976}
