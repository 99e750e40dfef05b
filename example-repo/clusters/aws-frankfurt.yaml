# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: aws-frankfurt}
spec:
  tier: cloud
  region: eu-central-1
  # Counts until an agent has reported the real nodes. The catalog has the rates of their type and region.
  nodes:
    - {name: aws-frankfurt-node, count: 2, type: m7g.xlarge, cpu: 4, memory: 16Gi}
