# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: aws-paris}
spec:
  tier: fog
  region: eu-west-3
  # Counts until an agent has reported the real nodes. The catalog has the rates of their type and region.
  nodes:
    - {name: aws-paris-node, count: 2, type: m7g.xlarge, cpu: 4, memory: 16Gi}
