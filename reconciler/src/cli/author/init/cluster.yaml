# yaml-language-server: $schema=../schema/cluster.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Cluster
# The file has the same name, and so does the configuration of the cluster's agent.
metadata: {name: edge-1}
spec:
  # Components choose clusters by tier: `cloud`, `fog`, `edge` or a word of your own.
  tier: edge
  # With several clusters, write here how the others reach its node ports: the address of a node or of a load balancer.
  # ingress: {address: edge-1.example.org}
  # The capacity that counts until the agent has reported the real nodes.
  nodes:
    - {name: worker, cpu: 4, memory: 8Gi}
