# OpenShift chooses the user and the groups.
image: {repository: qonnect, tag: local}
config: {repository: {url: https://git.example.org/fleet.git}}
tls: {secretName: qonnect-tls}
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
