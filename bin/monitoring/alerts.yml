# Prometheus alert rules for shardbus. The runbook annotation is a path in the source tree.
# Critical: data was lost or requests cannot be served. Warning: act before that happens.
groups:
  - name: shardbus-load
    rules:
      # The mean is that of the shard's own type, so that idle types do not lower it.
      - alert: ShardbusHotShard
        expr: |
          shardbus_shard_message_rate > 1000
          > on (cluster, type) group_left () 10 * (
            sum by (cluster, type) (shardbus_mean_shard_message_rate * shardbus_type_shards)
            / sum by (cluster, type) (shardbus_type_shards))
          > on (cluster) group_left () 0.25 * avg by (cluster) (
            shardbus_message_rate and shardbus_shards_owned > 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Shard {{ $labels.type }}:{{ $labels.shard }} on {{ $labels.node }} takes
            {{ $value | humanize }} messages/s, over ten times the mean of its type
          runbook: lib/docs/recover/runbook.md#shardbushotshard

      # Compared with the other owners: of two nodes, none can exceed twice the mean of both.
      - alert: ShardbusHotNode
        expr: |
          shardbus_message_rate > 1000
          > 3 * (
            (sum by (cluster) (shardbus_message_rate) - on (cluster) group_right ()
              shardbus_message_rate)
            / on (cluster) group_left () (count by (cluster) (shardbus_shards_owned > 0) - 1 > 0))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.node }} takes {{ $value | humanize }} messages/s, over three times the mean
            of the other nodes
          runbook: lib/docs/recover/runbook.md#shardbushotnode

      - alert: ShardbusRefusals
        expr: |
          sum by (cluster, reason) (rate(shardbus_refusals_total{
            reason=~"overloaded|mailbox_full|expired|timeout|unreachable|not_ready|exhausted"}[2m]))
          > 1 > on (cluster) group_left () 0.01 * sum by (cluster) (
            rate(shardbus_delivered_total[2m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} messages/s fail with {{ $labels.reason }}"
          runbook: lib/docs/recover/runbook.md#shardbusrefusals

      - alert: ShardbusSaturated
        expr: shardbus_resource_used / (shardbus_resource_limit > 0) > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.resource }} on {{ $labels.node }} is at {{ $value | humanizePercentage }}
            of its limit
          runbook: lib/docs/recover/runbook.md#shardbussaturated

      - alert: ShardbusPoolSaturated
        expr: |
          rate(shardbus_pool_busy_seconds_total[2m]) / (shardbus_pool_threads > 0) > 0.9
          and avg_over_time(shardbus_pool_queued[2m]) >= 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The {{ $labels.pool }} pool of {{ $labels.node }} is {{ $value | humanizePercentage }}
            busy and has a queue
          runbook: lib/docs/recover/runbook.md#shardbuspoolsaturated

      - alert: ShardbusLongWaits
        expr: |
          histogram_quantile(0.9, rate(shardbus_wait_seconds_bucket[2m])) > 1
          and rate(shardbus_type_messages_total[2m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            A tenth of the messages to {{ $labels.type }} on {{ $labels.node }} wait
            {{ $value | humanizeDuration }} or more for their handler
          runbook: lib/docs/recover/runbook.md#shardbuslongwaits

      # By type, because the slowest shards change. A few slow asks a minute raise nothing.
      - alert: ShardbusSlowShards
        expr: |
          max by (cluster, type) (shardbus_shard_latency_seconds{percentile="99"})
          and sum by (cluster, type) (
            shardbus_shard_recent_asks
            and ignoring (percentile) shardbus_shard_latency_seconds{percentile="99"} > 1) >= 20
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.type }} has a P99 of {{ $value | humanizeDuration }}"
          runbook: lib/docs/recover/runbook.md#shardbusslowshards

      - alert: ShardbusHandlersFailing
        expr: |
          rate(shardbus_handler_failures_total[2m]) > 1 > 0.05 * rate(shardbus_delivered_total[2m])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} handlers/s fail on {{ $labels.node }}"
          runbook: lib/docs/recover/runbook.md#shardbushandlersfailing

  - name: shardbus-workers
    rules:
      - alert: ShardbusTypeUnhosted
        expr: max by (cluster, type) (shardbus_type_unhosted) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No worker hosts {{ $labels.type }}"
          runbook: lib/docs/recover/runbook.md#shardbustypeunhosted

      # Summed over the nodes, so that a shard's move does not restart the five minutes.
      - alert: ShardbusEntitiesWaiting
        expr: sum by (cluster, type) (shardbus_type_waiting_entities) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            Entities of {{ $labels.type }} wait for a worker with their version or method
          runbook: lib/docs/recover/runbook.md#shardbusentitieswaiting

      - alert: ShardbusOutboxStalled
        expr: shardbus_outbox_oldest_seconds > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            An outbox message on {{ $labels.node }} has waited for {{ $value | humanizeDuration }}
          runbook: lib/docs/recover/runbook.md#shardbusoutboxstalled

  # The node that reports a subscription can change, and a scrape in between may find no series.
  # These rules drop the node and look back two minutes, so that their waits do not restart then.
  - name: shardbus-subscriptions
    rules:
      - alert: ShardbusSubscriptionParked
        expr: |
          max by (cluster, receiver, source) (
            last_over_time(shardbus_subscription_parked_sources[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The subscription of {{ $labels.receiver }} to {{ $labels.source }}
            has {{ $value }} parked sources
          runbook: lib/docs/recover/runbook.md#shardbussubscriptionparked

      - alert: ShardbusSubscriptionLagging
        expr: |
          max by (cluster, receiver, source) (
            last_over_time(shardbus_subscription_lag_seconds[2m])) > 300
          unless max by (cluster, receiver, source) (
            last_over_time(shardbus_subscription_paused[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The subscription of {{ $labels.receiver }} to {{ $labels.source }}
            is {{ $value | humanizeDuration }} behind
          runbook: lib/docs/recover/runbook.md#shardbussubscriptionlagging

      - alert: ShardbusSubscriptionPaused
        expr: |
          max by (cluster, receiver, source) (
            last_over_time(shardbus_subscription_paused[2m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            The subscription of {{ $labels.receiver }} to {{ $labels.source }}
            has been paused for an hour
          runbook: lib/docs/recover/runbook.md#shardbussubscriptionpaused

      # Trimming spares undelivered events for 14 days, and up to 10 million for each source.
      - alert: ShardbusSubscriptionNearRetentionLimit
        expr: |
          max by (cluster, receiver, source) (
            last_over_time(shardbus_subscription_lag_seconds[2m])) > 7 * 86400
          or max by (cluster, receiver, source) (
            last_over_time(shardbus_subscription_backlog_events[2m])) > 5e6
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The subscription of {{ $labels.receiver }} to {{ $labels.source }}
            may lose undelivered events to trimming if it falls further behind
          runbook: lib/docs/recover/runbook.md#shardbussubscriptionnearretentionlimit

  - name: shardbus-loss
    rules:
      - alert: ShardbusStatesLost
        expr: |
          increase(shardbus_states_lost_total[15m]) > 0
          or increase(shardbus_forced_stops_total[15m]) > 0
          or increase(shardbus_refused_releases_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} lost the state of entities"
          runbook: lib/docs/recover/runbook.md#shardbusstateslost

      - alert: ShardbusTellsDropped
        expr: increase(shardbus_tells_dropped_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} dropped tells"
          runbook: lib/docs/recover/runbook.md#shardbustellsdropped

      - alert: ShardbusDeadLetters
        expr: increase(shardbus_dead_letters_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} gave up on outbox messages"
          runbook: lib/docs/recover/runbook.md#shardbusdeadletters

      - alert: ShardbusShardsFenced
        expr: increase(shardbus_shards_fenced_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} lost shards to a newer owner"
          runbook: lib/docs/recover/runbook.md#shardbusshardsfenced

      - alert: ShardbusMovesRefused
        expr: increase(shardbus_moves_refused_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Shards cannot leave {{ $labels.node }} without losing state"
          runbook: lib/docs/recover/runbook.md#shardbusmovesrefused

  - name: shardbus-cluster
    rules:
      - alert: ShardbusNodeDown
        expr: up{job="shardbus"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          runbook: lib/docs/recover/runbook.md#shardbusnodedown

      - alert: ShardbusNodeNotReady
        expr: shardbus_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} is not ready"
          runbook: lib/docs/recover/runbook.md#shardbusnodenotready

      - alert: ShardbusNodeRestarting
        expr: resets(shardbus_uptime_seconds[30m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} restarted {{ $value }} times in 30 minutes"
          runbook: lib/docs/recover/runbook.md#shardbusnoderestarting

      - alert: ShardbusMembersUnreachable
        expr: max by (cluster) (shardbus_members_unreachable) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Members of {{ $labels.cluster }} are unreachable and have not been removed"
          runbook: lib/docs/recover/runbook.md#shardbusmembersunreachable

      - alert: ShardbusNoCoordinator
        expr: max by (cluster) (shardbus_has_coordinator) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} has no coordinator"
          runbook: lib/docs/recover/runbook.md#shardbusnocoordinator

      - alert: ShardbusSplitBrain
        expr: sum by (cluster) (shardbus_coordinator) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.cluster }} has {{ $value }} coordinators"
          runbook: lib/docs/recover/runbook.md#shardbussplitbrain

      - alert: ShardbusHandoffsStuck
        expr: max by (cluster) (shardbus_handoffs_open) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Shards of {{ $labels.cluster }} have been moving for 30 minutes"
          runbook: lib/docs/recover/runbook.md#shardbushandoffsstuck

  - name: shardbus-store
    rules:
      - alert: ShardbusStoreRolledBack
        expr: increase(shardbus_store_rolled_back_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The database has lost acknowledged writes of {{ $labels.node }}"
          runbook: lib/docs/recover/runbook.md#shardbusstorerolledback

      - alert: ShardbusStoreUnavailable
        expr: shardbus_store_available == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} cannot use its store"
          runbook: lib/docs/recover/runbook.md#shardbusstoreunavailable

      - alert: ShardbusStoreErrors
        expr: |
          increase(shardbus_commit_failures_total[2m]) > 0
          or increase(shardbus_leases_lost_total[2m]) > 0
          or increase(shardbus_remember_failures_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes or lease renewals of {{ $labels.node }} keep failing"
          runbook: lib/docs/recover/runbook.md#shardbusstoreerrors

      - alert: ShardbusRecoveryFailing
        expr: increase(shardbus_recovery_failures_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} cannot load stored entities"
          runbook: lib/docs/recover/runbook.md#shardbusrecoveryfailing

      - alert: ShardbusSlowCommits
        expr: |
          histogram_quantile(0.9, rate(shardbus_commit_seconds_bucket[2m])) > 0.25
          and rate(shardbus_commit_seconds_count[2m]) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            A tenth of the commits of {{ $labels.node }} take {{ $value | humanizeDuration }}
            or more
          runbook: lib/docs/recover/runbook.md#shardbusslowcommits

      # Any steady load keeps one connection busy, as each commit takes what has accumulated.
      - alert: ShardbusStorePoolBusy
        expr: |
          rate(shardbus_store_pool_busy_seconds_total[2m]) / (shardbus_store_pool_size > 1) > 0.7
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.node }} uses {{ $value | humanizePercentage }} of its connections to
            database {{ $labels.database }}
          runbook: lib/docs/recover/runbook.md#shardbusstorepoolbusy
