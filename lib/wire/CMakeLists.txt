# STANDARD: for std::string::resize_and_overwrite in message_codec.cpp.
shardbus_module(wire STANDARD 23
  HOT fields.cpp message_codec.cpp
  SOURCES watch_codec.cpp workforce_codec.cpp
  control_codec.cpp cursor.cpp handoff_codec.cpp routing_codec.cpp session_codec.cpp
  diagnosis.cpp durable_codec.cpp headers.cpp lifecycle_codec.cpp text.cpp transfer_codec.cpp
  busy_codec.cpp partition_codec.cpp pressure_codec.cpp trace_context.cpp value_hash.cpp
  calls_codec.cpp enqueue_codec.cpp error_codec.cpp patch.cpp worker_codec.cpp
  heartbeat_codec.cpp events_codec.cpp time_left.cpp work_probe_codec.cpp)
