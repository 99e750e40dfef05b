# yaml-language-server: $schema=../schema/signals.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Signals
metadata: {name: processors}
spec:
  source: >-
    Cloud Carbon Footprint, cloud-carbon-coefficients, output/coefficients-aws-use.csv at commit
    3dc5365f356cae6860ec8b1e05a8a01241aa04a7, which derives them from results of SPECpower_ssj2008
  basis: mean watts per vCPU of the servers of a family, at idle and at full load, without PUE
  # The table has no date of its own: it counts from here on.
  time: 2021-01-01T00:00:00Z
  # A cluster names its family with `processor`; a power model of its own counts before it.
  processors:
    - {family: sandy-bridge, idleWatts: 2.169, maxWatts: 9.844}
    - {family: ivy-bridge, idleWatts: 2.427, maxWatts: 5.8}
    - {family: broadwell, idleWatts: 0.51, maxWatts: 3.057}
    - {family: skylake, idleWatts: 0.43, maxWatts: 3.438}
    - {family: cascade-lake, idleWatts: 0.557, maxWatts: 3.679}
    - {family: coffee-lake, idleWatts: 1.667, maxWatts: 7.758}
    - {family: epyc-1, idleWatts: 0.663, maxWatts: 2.242}
    - {family: epyc-2, idleWatts: 0.402, maxWatts: 1.672}
