# Tests of promtool for the alerts that compare events. check.sh writes the rules to alerts.yaml.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a failure counts until something is published
    interval: 1m
    input_series:
      - series: 'qonnect_events_total{namespace="qonnect",service="qonnect-leads",pod="a",reason="Published"}'
        values: 4x30 5x60
      - series: 'qonnect_events_total{namespace="qonnect",service="qonnect-leads",pod="a",reason="PublishFailing"}'
        values: _x10 1x80
    alert_rule_test:
      - {eval_time: 9m, alertname: QonnectPublishFailing}
      - eval_time: 25m
        alertname: QonnectPublishFailing
        exp_alerts: [{exp_labels: {severity: critical}}]
      - {eval_time: 40m, alertname: QonnectPublishFailing}
  - name: two leads know more than the third, and lead
    interval: 1m
    input_series:
      - {series: 'qonnect_knowledge_index{namespace="qonnect",service="qonnect-leads",pod="a"}', values: 100+10x20}
      - {series: 'qonnect_knowledge_index{namespace="qonnect",service="qonnect-leads",pod="b"}', values: 99+10x20}
      - {series: 'qonnect_knowledge_index{namespace="qonnect",service="qonnect-leads",pod="c"}', values: 50x20}
      - {series: 'qonnect_lead_leader{namespace="qonnect",service="qonnect-leads",pod="a"}', values: 1x20}
      - {series: 'qonnect_lead_leader{namespace="qonnect",service="qonnect-leads",pod="b"}', values: 0x20}
      - {series: 'qonnect_lead_leader{namespace="qonnect",service="qonnect-leads",pod="c"}', values: 0x20}
    alert_rule_test:
      - eval_time: 15m
        alertname: QonnectLeadBehind
        exp_alerts: [{exp_labels: {severity: warning, namespace: qonnect, service: qonnect-leads, pod: c}}]
      - {eval_time: 15m, alertname: QonnectNoLeader}
      - {eval_time: 15m, alertname: QonnectLeadDown}
  - name: a feed is stale
    interval: 1m
    input_series:
      - {series: 'qonnect_feed_stale{namespace="qonnect",service="qonnect-leads",pod="a",feed="energyCharts"}', values: 0x9 1x30}
    alert_rule_test:
      - {eval_time: 15m, alertname: QonnectFeedStale}
      - eval_time: 30m
        alertname: QonnectFeedStale
        exp_alerts: [{exp_labels: {severity: warning, feed: energyCharts}}]
  - name: no lead answers
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 15m
        alertname: QonnectNoLeader
        exp_alerts: [{exp_labels: {severity: critical}}]
  - name: failover is blocked while a cluster is lost and pushes go on failing
    interval: 1m
    input_series:
      - {series: 'qonnect_clusters{namespace="qonnect",service="qonnect-leads",pod="a",status="lost"}', values: 0x9 1x30}
      - {series: 'qonnect_lead_publish_failures{namespace="qonnect",service="qonnect-leads",pod="a"}', values: 0+2x20 40x20}
      - {series: 'qonnect_lead_publish_failures{namespace="qonnect",service="qonnect-leads",pod="b"}', values: 0x40}
    alert_rule_test:
      - {eval_time: 9m, alertname: QonnectFailoverBlocked}
      - eval_time: 12m
        alertname: QonnectFailoverBlocked
        exp_alerts: [{exp_labels: {severity: critical}}]
      - {eval_time: 25m, alertname: QonnectFailoverBlocked}
