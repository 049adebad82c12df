# Situations, and exactly the alerts that each must raise; rules_test.py turns them into promtool
# unit tests. Values are one minute apart; a single number stays constant. Series are in the cluster
# "shop", and on node "a" unless they name another. `at` is in minutes, 11 by default.

an idle cluster:
  series:
    up{job="shardbus"}: 1
    shardbus_ready: 1
    shardbus_coordinator: 1
    shardbus_coordinator{node="b"}: 0
    shardbus_has_coordinator: 1
    shardbus_members_unreachable: 0
    shardbus_handoffs_open: 0
    shardbus_message_rate: 0
    shardbus_shards_owned: 256
    shardbus_resource_used{resource="link_waiting"}: 1
    shardbus_resource_limit{resource="link_waiting"}: 0
    shardbus_store_available: 1
    shardbus_tells_dropped_total: 7
  at: 40
  fires: {}

one key on a quiet cluster:
  series:
    <<: &three_owners
      shardbus_shards_owned: 100
      shardbus_shards_owned{node="b"}: 100
      shardbus_shards_owned{node="c"}: 100
      shardbus_type_shards{type="cart"}: 100
      shardbus_type_shards{type="cart",node="b"}: 100
      shardbus_type_shards{type="cart",node="c"}: 100
    shardbus_shard_message_rate{type="cart",shard="17"}: 900
    shardbus_mean_shard_message_rate{type="cart"}: 9
    shardbus_message_rate: 900
  fires: {}

one hot key:
  series: &hot
    <<: *three_owners
    shardbus_shard_message_rate{type="cart",shard="17"}: 19000
    shardbus_shard_message_rate{type="cart",shard="18"}: 7
    shardbus_mean_shard_message_rate{type="cart"}: 197
    shardbus_mean_shard_message_rate{type="cart",node="b"}: 7
    shardbus_mean_shard_message_rate{type="cart",node="c"}: 7
    shardbus_message_rate: 19700
    shardbus_message_rate{node="b"}: 700
    shardbus_message_rate{node="c"}: 700
  fires:
    ShardbusHotShard: {node: a, type: cart, shard: "17"}
    ShardbusHotNode: {node: a}

a burst on one key:
  series: *hot
  at: 4
  fires: {}

a busy but even type beside idle types and proxies:
  series:
    <<: *three_owners
    shardbus_type_shards{type="idle"}: 65536
    shardbus_mean_shard_message_rate{type="idle"}: 0
    shardbus_shard_message_rate{type="ticker",shard="0"}: 5000
    shardbus_type_shards{type="ticker"}: 1
    shardbus_mean_shard_message_rate{type="ticker"}: 5000
    shardbus_message_rate: 5000
    shardbus_message_rate{node="b"}: 2000
    shardbus_message_rate{node="c"}: 2000
    shardbus_message_rate{node="proxy"}: 0
    shardbus_shards_owned{node="proxy"}: 0
  fires: {}

a skewed type that is a small part of the load:
  series:
    <<: *hot
    shardbus_message_rate: 100000
    shardbus_message_rate{node="b"}: 100000
    shardbus_message_rate{node="c"}: 100000
  fires: {}

a busy single node:
  series:
    shardbus_shards_owned: 256
    shardbus_message_rate: 500000
  fires: {}

one of two nodes does the work:
  series:
    shardbus_shards_owned: 128
    shardbus_shards_owned{node="b"}: 128
    shardbus_message_rate: 100
    shardbus_message_rate{node="b"}: 5000
  fires:
    ShardbusHotNode: {node: b}

overload:
  series:
    shardbus_delivered_total: 0+60000x20
    shardbus_refusals_total{kind="ask",reason="overloaded"}: 0+6000x20
    shardbus_refusals_total{kind="ask",reason="timeout"}: 0+120x20
    shardbus_refusals_total{kind="ask",reason="revision_conflict"}: 0+6000x20
    shardbus_resource_used{resource="local_waiting"}: 75
    shardbus_resource_limit{resource="local_waiting"}: 100
    shardbus_resource_used{resource="sessions"}: 50
    shardbus_resource_limit{resource="sessions"}: 100
  fires:
    ShardbusRefusals: {reason: overloaded}
    ShardbusSaturated: {node: a, resource: local_waiting}

a full pool, and one that is busy but keeps up:
  series:
    shardbus_pool_threads{pool="handlers"}: 4
    shardbus_pool_busy_seconds_total{pool="handlers"}: 0+235x20
    shardbus_pool_queued{pool="handlers"}: 30
    shardbus_pool_threads{pool="blocking"}: 4
    shardbus_pool_busy_seconds_total{pool="blocking"}: 0+235x20
    shardbus_pool_queued{pool="blocking"}: 0
  at: 15
  fires:
    ShardbusPoolSaturated: {node: a, pool: handlers}

slow and failing handlers:
  series:
    shardbus_type_messages_total{type="cart"}: 0+6000x20
    shardbus_wait_seconds_bucket{type="cart",le="1"}: 0+3000x20
    shardbus_wait_seconds_bucket{type="cart",le="5"}: 0+6000x20
    shardbus_wait_seconds_bucket{type="cart",le="+Inf"}: 0+6000x20
    shardbus_type_messages_total{type="rare"}: 0+2x20
    shardbus_wait_seconds_bucket{type="rare",le="5"}: 0
    shardbus_wait_seconds_bucket{type="rare",le="+Inf"}: 0+2x20
    shardbus_delivered_total: 0+6000x20
    shardbus_handler_failures_total: 0+600x20
    shardbus_delivered_total{node="b"}: 0+60000x20
    shardbus_handler_failures_total{node="b"}: 0+600x20
  at: 15
  fires:
    ShardbusLongWaits: {node: a, type: cart}
    ShardbusHandlersFailing: {node: a}

single losses:
  series: &losses
    shardbus_states_lost_total: &once 0 0 1x40
    shardbus_forced_stops_total: *once
    shardbus_tells_dropped_total: *once
    shardbus_dead_letters_total: *once
    shardbus_shards_fenced_total: *once
    shardbus_moves_refused_total: *once
    shardbus_recovery_failures_total: *once
    shardbus_commit_failures_total: *once
  at: 3
  fires:
    ShardbusStatesLost: {node: a}
    ShardbusTellsDropped: {node: a}
    ShardbusDeadLetters: {node: a}
    ShardbusShardsFenced: {node: a}
    ShardbusMovesRefused: {node: a}
    ShardbusRecoveryFailing: {node: a}

old losses:
  series: *losses
  at: 20
  fires: {}

a rolling restart:
  series:
    up{job="shardbus"}: 1x8 0 0 1x5
    shardbus_ready: 1x8 0 0 0 1
    shardbus_uptime_seconds: 600+60x8 10 70 130
    shardbus_members_unreachable{node="b"}: 0x9 1 1
    shardbus_has_coordinator: 1x8 0 0 0
    shardbus_has_coordinator{node="b"}: 1
    shardbus_handoffs_open{node="b"}: 0x5 4x5
  fires: {}

a crash loop:
  series:
    up{job="shardbus"}: 1x7 0x5
    up{job="other"}: 0
    shardbus_uptime_seconds: 60 5 65 5 65 5
  fires:
    ShardbusNodeDown: {node: a, job: shardbus}
    ShardbusNodeRestarting: {node: a}

no majority:
  series:
    shardbus_ready: 0
    shardbus_has_coordinator: 0
    shardbus_members_unreachable: 2
  fires:
    ShardbusNodeNotReady: {node: a}
    ShardbusNoCoordinator: {}
    ShardbusMembersUnreachable: {}

two coordinators:
  series:
    shardbus_coordinator: 1
    shardbus_coordinator{node="b"}: 1
  fires:
    ShardbusSplitBrain: {}

moves that never end:
  series:
    shardbus_handoffs_open: 1
  at: 31
  fires:
    ShardbusHandoffsStuck: {}

a failover that loses commits:
  series:
    shardbus_store_rolled_back_total: 0x5 1x15
  fires:
    ShardbusStoreRolledBack: {node: a}

a failing store:
  series:
    shardbus_store_available: 0
    shardbus_leases_lost_total: 0+5x20
  fires:
    ShardbusStoreUnavailable: {node: a}
    ShardbusStoreErrors: {node: a}

slow commits, and rare slow commits:
  series:
    shardbus_commit_seconds_bucket{le="0.25"}: 0+300x20
    shardbus_commit_seconds_bucket{le="1"}: 0+600x20
    shardbus_commit_seconds_bucket{le="+Inf"}: 0+600x20
    shardbus_commit_seconds_count: 0+600x20
    shardbus_commit_seconds_bucket{le="1",node="b"}: 0
    shardbus_commit_seconds_bucket{le="+Inf",node="b"}: 0+1x20
    shardbus_commit_seconds_count{node="b"}: 0+1x20
  at: 15
  fires:
    ShardbusSlowCommits: {node: a}

all workers of a type have stopped:
  series:
    shardbus_type_unhosted{type="cart"}: 1
    shardbus_type_unhosted{type="cart",node="b"}: 1
    shardbus_type_unhosted{type="stock"}: 0
    shardbus_outbox_oldest_seconds: 0+60x20
    shardbus_outbox_oldest_seconds{node="b"}: 0
  fires:
    ShardbusTypeUnhosted: {type: cart}
    ShardbusOutboxStalled: {node: a}

a canary was removed, and the shard of its entities moves:
  series:
    shardbus_type_waiting_entities{type="cart"}: 3x8 0x10
    shardbus_type_waiting_entities{type="cart",node="b"}: 0x8 3x10
  fires:
    ShardbusEntitiesWaiting: {type: cart}

workers restart during a deployment:
  series:
    shardbus_type_unhosted{type="cart"}: 0x10 1
    shardbus_type_waiting_entities{type="stock"}: 0x8 40x2
    shardbus_outbox_oldest_seconds: 0x8 60+60x2
  fires: {}

a slow key moves to another shard, beside rare slow asks and a short peak:
  series:
    shardbus_shard_latency_seconds{type="cart",shard="1",percentile="99"}: 2x5 stale
    shardbus_shard_recent_asks{type="cart",shard="1"}: 500x5 stale
    shardbus_shard_latency_seconds{type="cart",shard="9",percentile="99",node="b"}: _x6 2x10
    shardbus_shard_recent_asks{type="cart",shard="9",node="b"}: _x6 500x10
    shardbus_shard_latency_seconds{type="report",shard="1",percentile="99"}: 8
    shardbus_shard_recent_asks{type="report",shard="1"}: 3
    shardbus_shard_latency_seconds{type="report",shard="2",percentile="99"}: 0.9
    shardbus_shard_recent_asks{type="report",shard="2"}: 9000
    shardbus_shard_latency_seconds{type="stock",shard="1",percentile="99"}: 0.1x5 3x10
    shardbus_shard_recent_asks{type="stock",shard="1"}: 9000
  fires:
    ShardbusSlowShards: {type: cart}

pools at 72% and 68%, and a single busy connection:
  series:
    shardbus_store_pool_size{database="0"}: 10
    shardbus_store_pool_busy_seconds_total{database="0"}: 0+408x20
    shardbus_store_pool_size{database="1"}: 2
    shardbus_store_pool_busy_seconds_total{database="1"}: 0+86x20
    shardbus_store_pool_size{database="0",node="b"}: 1
    shardbus_store_pool_busy_seconds_total{database="0",node="b"}: 0+60x20
  fires:
    ShardbusStorePoolBusy: {node: a, database: "1"}

a busy subscription has a short failure and a short delay:
  series:
    shardbus_subscription_backlog_events{receiver="ledger",source="account"}: 4000000
    shardbus_subscription_lag_seconds{receiver="ledger",source="account"}: 2x5 400x10
    shardbus_subscription_parked_sources{receiver="ledger",source="account"}: 0x8 1x5
    shardbus_subscription_paused{receiver="ledger",source="account"}: 0
  fires: {}

a source stays parked while another node takes over the report:
  series:
    shardbus_subscription_parked_sources{receiver="ledger",source="account"}: 1x7 stale
    shardbus_subscription_parked_sources{receiver="ledger",source="account",node="b"}: _x9 1x9
  fires:
    ShardbusSubscriptionParked: {receiver: ledger, source: account}

one subscription falls behind, and another is paused for maintenance:
  series:
    shardbus_subscription_lag_seconds{receiver="ledger",source="account"}: 400+60x20
    shardbus_subscription_paused{receiver="ledger",source="account"}: 0
    shardbus_subscription_lag_seconds{receiver="index",source="account"}: 400+60x20
    shardbus_subscription_paused{receiver="index",source="account"}: 1
  fires:
    ShardbusSubscriptionLagging: {receiver: ledger, source: account}

a subscription has been paused for six days:
  series:
    shardbus_subscription_lag_seconds{receiver="ledger",source="account"}: 518400
    shardbus_subscription_paused{receiver="ledger",source="account"}: 1
  at: 60
  fires:
    ShardbusSubscriptionPaused: {receiver: ledger, source: account}

a subscription has been paused for eight days:
  series:
    shardbus_subscription_lag_seconds{receiver="ledger",source="account"}: 691200
    shardbus_subscription_paused{receiver="ledger",source="account"}: 1
  at: 60
  fires:
    ShardbusSubscriptionPaused: {receiver: ledger, source: account}
    ShardbusSubscriptionNearRetentionLimit: {receiver: ledger, source: account}

six million events are undelivered:
  series:
    shardbus_subscription_lag_seconds{receiver="ledger",source="account"}: 200
    shardbus_subscription_backlog_events{receiver="ledger",source="account"}: 6000000
  fires:
    ShardbusSubscriptionNearRetentionLimit: {receiver: ledger, source: account}
