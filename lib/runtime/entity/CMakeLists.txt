shardbus_module(data
  HOT admission.cpp entity_runtime.cpp entity_table.cpp entity_messenger.cpp scheduler.cpp
  SOURCES reloads.cpp saved_bytes.cpp state_baseline.cpp state_guard.cpp turn_work.cpp
  slow_drain.cpp carried_fields.cpp
  failure_log.cpp family_map.cpp
  activations.cpp call_cycles.cpp completions.cpp drain_deadlines.cpp inspection.cpp
  memory_eviction.cpp
  move_faults.cpp outputs.cpp shard_moves.cpp tracer.cpp traffic_meter.cpp turns.cpp
  watchdog.cpp busy_meter.cpp cancellation.cpp coalescing.cpp nested_calls.cpp
  dispatcher.cpp load_shedder.cpp reply_gate.cpp)
