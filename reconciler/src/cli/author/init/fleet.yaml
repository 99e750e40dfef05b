# yaml-language-server: $schema=schema/fleet.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Fleet
metadata: {name: fleet}
# Every field has a default; `qonnect schema fleet` names them all.
spec:
  # Prices, watts and carbon intensities that no document has, by the type and region of each node.
  # Prices are in US dollars. For euros, add `currency: EUR, perDollar: 0.9`, and multiply `references.cost` by that rate.
  catalog: {edition: 2026-12}
  # What one watt of an ordinary node costs and emits in an hour. With these, equal weights trade percent for percent.
  references:
    energy: 0.001 # kWh
    cost: 0.015 # USD
    carbon: 0.4 # gCO2e
  # A component moves if the expected gain pays for running it for an hour.
  moves: {payback: 1h}
