shardbus_module(node HOT reply_port.cpp
  SOURCES cancellation.cpp context.cpp rejected.cpp operation.cpp payload_tree.cpp query.cpp
  address.cpp condition_text.cpp
  client.cpp codec.cpp enqueue.cpp entity.cpp node.cpp testing.cpp trace.cpp traffic.cpp
  control.cpp events.cpp retried_ask.cpp retry.cpp retry_slot.cpp security.cpp tell_wait.cpp
  define.cpp follower.cpp nil_refusal.cpp)
shardbus_module(node SOURCES describe/json.cpp describe/outline.cpp describe/shape_writer.cpp
  describe/type_description.cpp)
shardbus_module(admin SOURCES admin_client.cpp)
shardbus_module(node SOURCES values/decimal.cpp values/event_kinds.cpp values/fit.cpp
  values/sets.cpp values/shape.cpp values/stored.cpp values/storing.cpp
  values/patcher.cpp values/strict_keys.cpp values/strict_message.cpp
  values/times.cpp values/tree.cpp values/uuid.cpp values/variant.cpp)
shardbus_module(node SOURCES offline_placement.cpp
  hotkeys/caching_messenger.cpp hotkeys/copies.cpp hotkeys/copy_calls.cpp hotkeys/read_cache.cpp
  hotkeys/relay.cpp hotkeys/reply_store.cpp hotkeys/shared_reads.cpp hotkeys/split_key.cpp
  hotkeys/spread.cpp hotkeys/spread_plan.cpp hotkeys/spread_view.cpp watch.cpp watch_poller.cpp)
