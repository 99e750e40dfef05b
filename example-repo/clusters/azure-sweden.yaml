# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
metadata: {name: azure-sweden}
spec:
  tier: cloud
  region: swedencentral
  # Counts until an agent has reported the real nodes. The catalog has the rates of their type and region.
  nodes:
    - {name: azure-sweden-node, count: 2, type: Standard_D4s_v5, cpu: 4, memory: 16Gi}
