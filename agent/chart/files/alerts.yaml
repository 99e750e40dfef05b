# The alerts of the agent. The chart replaces AGENT by the labels of its metrics, and CLUSTER by the name of its cluster.
groups:
  - name: qonnect-agent
    rules:
      - alert: QonnectAgentDown
        expr: absent(qonnect_agent_stalled{AGENT} unless qonnect_agent_standby{AGENT} == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No agent acts for CLUSTER.
          description: >-
            Components keep running there, but the leads will soon take the cluster for lost and move them. Look at the pod of the agent in
            qonnect-system, and at its log.
      - alert: QonnectAgentStalled
        expr: max(qonnect_agent_stalled{AGENT}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The agent of CLUSTER cannot apply the newest release, or not all of it.
          description: >-
            `qonnect get clusters CLUSTER` shows the reason. If a right is missing, add a rule to `applications.rules` in the values of the chart.
      - alert: QonnectAgentObjectsFailing
        expr: sum(increase(qonnect_agent_objects_failed_total{AGENT}[10m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The API server of CLUSTER keeps refusing objects.
          description: "`qonnect events --cluster CLUSTER` names the objects and the reasons."
      - alert: QonnectAgentFetchesFailing
        expr: >-
          sum(increase(qonnect_agent_fetches_failed_total{AGENT}[15m])) > 0
          unless sum(increase(qonnect_agent_releases_fetched_total{AGENT}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The agent of CLUSTER gets no new releases.
          description: >-
            Either it cannot read the deploy branch, or it refuses what is there. `helm test` of its release names the missing connection, and
            `qonnect events --cluster CLUSTER` a release that was refused.
