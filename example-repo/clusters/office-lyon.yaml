# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: office-lyon}
spec:
  tier: edge
  region: lyon
  # No catalog knows a machine of your own, here a mini PC. Take the watts from a meter, and the price from your bill.
  country: FR
  power: {idleWatts: 6, maxWatts: 25}
  pue: 1
  electricity: {price: 0.20} # EUR per kWh
  # Counts until an agent has reported the real nodes.
  nodes:
    - {name: office-lyon-node, cpu: 4, memory: 16Gi}
