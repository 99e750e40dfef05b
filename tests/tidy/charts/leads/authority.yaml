# Leads that issue certificates themselves.
image: {repository: qonnect, tag: local}
config: {repository: {url: https://git.example.org/fleet.git}, authority: {agentImage: "qonnect-agent:local"}}
git: {secretName: qonnect-git}
tls: {authoritySecretName: qonnect-authority, hosts: [leads.example.org]}
metrics: {readerSecretName: qonnect-reader, serviceMonitor: {enabled: true}}
