# yaml-language-server: $schema=schema/fleet.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Fleet
metadata: {name: berlin}
spec:
  # Every field has a default; these are the ones that a fleet usually sets for itself.
  references: # what counts as one in the objective function, per component
    energy: 0.001 # kWh per hour
    cost: 1.0 # currency per hour
  defaults:
    sameRegionLatency: 2ms
    otherRegionLatency: 40ms
