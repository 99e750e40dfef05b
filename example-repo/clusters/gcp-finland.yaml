# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: gcp-finland}
spec:
  tier: cloud
  region: europe-north1
  # Counts until an agent has reported the real nodes. The catalog has the rates of their type and region.
  nodes:
    - {name: gcp-finland-node, count: 2, type: n2-standard-4, spot: true, cpu: 4, memory: 16Gi}
