# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata:
  name: edge-energy
  labels: {profile: energy, arch: arm64}
spec:
  tier: edge
  region: Europe/Berlin
  defaults:
    energy: 0.0024042 # kWh per vCPU-hour
    price: 16.3884 # currency per node-hour
    bandwidth: 52500M # bit/s
  # Counts until an agent has reported the real nodes.
  nodes:
    - {name: edge-energy-worker, cpu: 6, memory: 7160844288, storage: 4114046976}
