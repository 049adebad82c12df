shardbus_module(node SOURCES address_picker.cpp context.cpp
  dealers.cpp death_probe.cpp endpoint.cpp gossip_sockets.cpp inbox.cpp ip_address.cpp
  node_addresses.cpp placement.cpp poll_set.cpp probe.cpp reactor.cpp resolver.cpp router.cpp
  seeds.cpp socket.cpp unix_socket.cpp validate.cpp
  accepted.cpp curve.cpp guard.cpp key_search.cpp keyring.cpp mechanism_probe.cpp monitor.cpp
  fork_guard.cpp newcomers.cpp publisher.cpp pub_socket.cpp pull_socket.cpp tcp_relay.cpp
  DEPS PkgConfig::libzmq)
