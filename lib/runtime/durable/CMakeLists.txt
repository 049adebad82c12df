shardbus_module(data
  SOURCES committer.cpp due_scan.cpp durable_runtime.cpp
  durable_table.cpp lease_maps.cpp leases.cpp loader.cpp operation_index.cpp outbox.cpp
  queue_entity.cpp queue_gate.cpp queue_pacer.cpp receiver_windows.cpp reminders.cpp
  refused_writes.cpp
  event_publisher.cpp followers.cpp journal_read.cpp purges.cpp recent_events.cpp
  patch_log.cpp position_rows.cpp store_link.cpp store_watch.cpp stored_history.cpp
  turn_recorder.cpp)
shardbus_module(admin SOURCES document_store.cpp index_keeper.cpp release_store.cpp
  undelivered_tells.cpp)
