# The alerts of the leads. The chart replaces LEADS by the labels of their metrics, and REPLICAS by their number. Each lead reports the same
# numbers about the fleet, so `max` takes them once.
groups:
  - name: qonnect-leads
    rules:
      - alert: QonnectNoLeader
        expr: (sum(qonnect_lead_leader{LEADS}) or vector(0)) < 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The leads have no leader.
          description: >-
            Components keep running, but nothing new is deployed, and the components of lost clusters are not replaced. More than half of the leads
            must run and reach each other. Look at their pods and logs.
      - alert: QonnectLeadDown
        expr: (count(qonnect_lead_leader{LEADS}) or vector(0)) < REPLICAS
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Only {{ $value }} of REPLICAS leads answer.
          description: The group may not survive another failure. Look at the pods of the leads. A lead that has lost its disk recovers by itself.
      - alert: QonnectLeadBehind
        expr: qonnect_knowledge_index{LEADS} < on() group_left() max(qonnect_knowledge_index{LEADS} offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The lead {{ $labels.pod }} is more than a minute behind the others.
          description: It cannot replace a lead that fails. Look at its log, its disk and its connections to the other leads, then restart it.
      - alert: QonnectStateDiffers
        # True for an hour after each event.
        expr: >-
          max(qonnect_events_total{LEADS,reason="StateDiffers"})
          unless max(qonnect_events_total{LEADS,reason="StateDiffers"}) == max(qonnect_events_total{LEADS,reason="StateDiffers"} offset 1h)
        labels: {severity: critical}
        annotations:
          summary: The state of a lead differs from that of the leader.
          description: Agents no longer use this lead. `qonnect get events` names it and says how to repair it.
      - alert: QonnectSpecUnreadable
        expr: >-
          max(qonnect_events_total{LEADS,reason="SpecUnreadable"})
          unless max(qonnect_events_total{LEADS,reason="SpecUnreadable"}) == max(qonnect_events_total{LEADS,reason="SpecUnreadable"} offset 1h)
        labels: {severity: warning}
        annotations:
          summary: The leads could not read the spec branch in the last hour.
          description: >-
            New commits may have no effect, and nothing fails over while Git is down. `qonnect get events` shows the error. Check the Git host, and
            the Secret with the access to it.
      - alert: QonnectPublishFailing
        # True if the last failure is newer than the last success. Events count what has happened, not what holds.
        expr: >-
          max_over_time(timestamp(
          sum(max by (reason) (qonnect_events_total{LEADS,reason=~"PublishFailing|PushRefused|BranchOfOthers"}))
          unless sum(max by (reason) (qonnect_events_total{LEADS,reason=~"PublishFailing|PushRefused|BranchOfOthers"}))
          == sum(max by (reason) (qonnect_events_total{LEADS,reason=~"PublishFailing|PushRefused|BranchOfOthers"} offset 1m)))[1d:1m])
          > (max_over_time(timestamp(
          sum(max by (reason) (qonnect_events_total{LEADS,reason=~"Published|Unblocked"}))
          unless sum(max by (reason) (qonnect_events_total{LEADS,reason=~"Published|Unblocked"}))
          == sum(max by (reason) (qonnect_events_total{LEADS,reason=~"Published|Unblocked"} offset 1m)))[1d:1m]) or vector(0))
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The leads cannot write the deploy branch.
          description: >-
            Clusters stay at their last release. `qonnect get events` shows the reason: the Git host does not answer, it refuses the push (check the
            token and the rules of the branch), or the branch belongs to another group of leads.
      - alert: QonnectClusterLost
        expr: max(qonnect_clusters{LEADS,status="lost"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} clusters are lost."
          description: >-
            Their agents are silent, and their components move to other clusters where that is possible. `qonnect get clusters` names them. Look at the
            network and the nodes of the cluster, then at the pod of its agent.
      - alert: QonnectFailoverBlocked
        # The number of failures stays until the next success, so only its growth shows that the leader still tries.
        expr: max(qonnect_clusters{LEADS,status="lost"}) > 0 and max(delta(qonnect_lead_publish_failures{LEADS}[3m])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} clusters are lost, and nothing fails over because the leads cannot push to Git."
          description: >-
            Their components start elsewhere only after a push to the deploy branch. Bring the Git host back, and the leads go on by themselves.
            `qonnect get events` shows the error.
      - alert: QonnectMovesFrozen
        expr: max(qonnect_brake_engaged{LEADS}) > 0
        labels: {severity: critical}
        annotations:
          summary: Many clusters fell silent at once, so no component moves.
          description: >-
            Check the network between the clusters and the leads. If the clusters are really lost, run `qonnect brake --release`, and their components are
            placed elsewhere.
      - alert: QonnectComponentStalled
        expr: max(qonnect_components{LEADS,health="stalled"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} components have failed or are not Ready in time."
          description: "`qonnect get placements` names them, and `qonnect get clusters NAME` says what each of them waits for."
      - alert: QonnectComponentWithoutCluster
        expr: max(qonnect_components_unplaced{LEADS} + qonnect_components_stranded{LEADS}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: No cluster takes {{ $value }} components.
          description: "`qonnect explain APP/COMPONENT` shows why each cluster refuses a component. Add room, or relax its constraints."
      - alert: QonnectFeedStale
        expr: max by (feed) (qonnect_feed_stale{LEADS}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The feed {{ $labels.feed }} has no current values.
          description: >-
            Components do not follow its rates. After seven days the catalog counts instead, which may move them. `qonnect get events` names the zones
            and the cause.
      - alert: QonnectCertificateEnds
        expr: min by (owner) (qonnect_certificate_end_timestamp_seconds{LEADS}) - time() < 14 * 24 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.owner }} ends in {{ $value | humanizeDuration }}.
          description: Renew it and update its Secret. Leads and agents read the new one without a restart.
