# yaml-language-server: $schema=../schema/signals.schema.json
apiVersion: qonnect.io/v1alpha1
kind: Signals
metadata: {name: germany}
spec:
  source: >-
    Umweltbundesamt, Entwicklung der spezifischen Treibhausgas-Emissionen des deutschen Strommix in den
    Jahren 1990 - 2024: 363 g CO2 per kWh in 2024 (estimate)
  basis: direct emissions of CO2, location-based yearly mean of the domestic mix
  time: 2024-12-31T00:00:00Z
  gridIntensity:
    - {region: Europe/Berlin, gramsPerKwh: 363}
