# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: plant-linz}
spec:
  tier: edge
  region: linz
  # No catalog knows a machine of your own, here a small server. Take the watts from a meter, and the price from your bill.
  country: AT
  power: {idleWatts: 35, maxWatts: 110}
  pue: 1
  electricity: {price: 0.24} # EUR per kWh
  # Counts until an agent has reported the real nodes.
  nodes:
    - {name: plant-linz-node, cpu: 16, memory: 64Gi}
