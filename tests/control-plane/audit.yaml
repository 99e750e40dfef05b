# API servers of tests record the requests of the agent. tests/src/installed.rs compares them with its rights.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
  - level: Metadata
    users: ["system:serviceaccount:qonnect-system:agent"]
