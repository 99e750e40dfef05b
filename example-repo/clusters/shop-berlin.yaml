# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: shop-berlin}
spec:
  tier: edge
  region: berlin
  # No catalog knows a machine of your own, here a single-board computer. Take the watts from a meter, and the price from your bill.
  country: DE
  power: {idleWatts: 3, maxWatts: 7}
  pue: 1
  electricity: {price: 0.32} # EUR per kWh
  # Counts until an agent has reported the real nodes.
  nodes:
    - {name: shop-berlin-node, cpu: 4, memory: 8Gi}
