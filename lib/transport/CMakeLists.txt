shardbus_module(transport SOURCES context.cpp
  dealers.cpp death_probe.cpp endpoint.cpp gossip_sockets.cpp inbox.cpp placement.cpp poll_set.cpp
  probe.cpp reactor.cpp router.cpp seeds.cpp socket.cpp unix_socket.cpp validate.cpp wakeup.cpp
  DEPS PkgConfig::libzmq)
