# yaml-language-server: $schema=../schema/signals.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Signals
metadata: {name: network}
spec:
  source: >-
    Cloud Carbon Footprint, NETWORKING_COEFFICIENT in packages/aws/src/domain/AwsFootprintEstimationConstants.ts at
    commit 0656d55594b69d74ce35ff18019be36140beaa50
  basis: kWh per GB between data centres of one provider
  # The figure has no date of its own: it counts from here on.
  time: 2021-01-01T00:00:00Z
  egress:
    - {from: Europe/Berlin, energy: 0.001}
