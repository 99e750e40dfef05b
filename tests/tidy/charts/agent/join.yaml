# The values of the objects that `qonnect join` applies.
image: {repository: qonnect-agent, tag: local}
config:
  cluster: fog-1
  leads: ["https://leads.example.org:7480"]
  repository: {url: https://git.example.org/fleet.git}
identity: {type: join, secretName: qonnect-identity}
git: {secretName: qonnect-git}
applications: {trusted: [cert-manager]}
persistence: {enabled: false}
