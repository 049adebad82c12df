shardbus_module(control SOURCES worker_shares.cpp
  least_shards.cpp level.cpp pinned.cpp planners.cpp
                                       rendezvous.cpp ring.cpp roles.cpp settle.cpp weighted.cpp
                                       zones.cpp custom.cpp load_aware.cpp)
