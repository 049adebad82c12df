shardbus_module(data HOT data_plane.cpp front_dispatch.cpp front_door.cpp peer_door.cpp
  SOURCES cluster_commands.cpp data_inspector.cpp front_handshake.cpp held_hellos.cpp
  front_access.cpp partition_commands.cpp storage.cpp test_controls.cpp unfinished_work.cpp
  enqueue_intake.cpp queue_admin.cpp queue_host.cpp withdrawals.cpp)
shardbus_module(admin SOURCES release_admin.cpp release_keeper.cpp view_backfill.cpp)
shardbus_module(close SOURCES hostless_tells.cpp work_survey.cpp)
