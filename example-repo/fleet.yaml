# yaml-language-server: $schema=schema/fleet.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Fleet
metadata: {name: europe}
# Every field has a default; these are the ones that a fleet usually sets for itself.
spec:
  # Prices, watts and carbon intensities that no document has. The catalog is in US dollars, so euros need an exchange rate.
  catalog: {edition: 2026-12, currency: EUR, perDollar: 0.9}
  # What one watt of an ordinary node costs and emits in an hour. With these, equal weights trade percent for percent.
  references:
    energy: 0.001 # kWh
    cost: 0.0135 # EUR
    carbon: 0.4 # gCO2e
  # A component moves if the expected gain pays for running it for an hour.
  moves: {payback: 1h}
  defaults:
    otherRegionLatency: 30ms
