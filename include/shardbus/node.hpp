// `Node`: one member of a cluster, inside your process. The header to start with.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "shardbus/control.hpp"
#include "shardbus/entity.hpp"
#include "shardbus/export.hpp"
#include "shardbus/options.hpp"

namespace shardbus {

// A running node. Move-only; its destructor stops it at once (no hand-over of shards: call
// `leave()` first for that).
//
// Threads: all calls are safe from any; only those that wait (`wait_ready`, `leave`, `stop`, the
// destructor) not from one that is inside a callback or handler: it would wait for itself. A node
// has a thread that polls, a control thread, and ZeroMQ's; all block signals. Make it after any
// fork().
class SHARDBUS_EXPORT Node {
 public:
  // Binds the addresses, starts the threads, and begins to join; returns without waiting for that.
  // It waits up to 10 s for a host name in a listen address.
  // Errors: bad_address, address_in_use, invalid_argument (names the option), exhausted, and
  // those of open_store and check_security.
  static Result<Node> start(NodeOptions options);
  Node(Node&&) noexcept;
  Node& operator=(Node&&) noexcept;
  ~Node();

  // Offers to run entities of a type. Messages for it wait until the cluster has given out its
  // shards. Errors: invalid_argument (hosted already, no store for it, or names the value),
  // exhausted (more than 256 types, or 73,728 shards in all), config_mismatch (the cluster knows
  // another shard count or placement), stopped. Without the type's role, or with `proxy`, the node
  // runs none of it.
  Status host(EntityType type);
  // The same for a C++ type: `node.host<Counter>("counter", on<Add>("add"), on<Get>("get"))`.
  template <class T, class... M>
  Status host(std::string name, Method<M>... methods) {
    return host(entity_type<T>(std::move(name), TypeOptions{}, std::move(methods)...));
  }
  template <class T, class... M>
  Status host(std::string name, TypeOptions options, Method<M>... methods) {
    return host(entity_type<T>(std::move(name), std::move(options), std::move(methods)...));
  }

  // Address of an entity anywhere in the cluster.
  [[nodiscard]] EntityRef entity(std::string type, std::string id) const;
  // The untyped calls.
  [[nodiscard]] const std::shared_ptr<Messenger>& messenger() const;
  // Queries and events of the cluster; `timeout` applies to each request.
  [[nodiscard]] ClusterControl control(milliseconds timeout = kDefaultAskTimeout) const {
    return ClusterControl(messenger(), timeout);
  }

  // Waits until the node is an up member of a deciding cluster with at least `members` up members,
  // every shard of every hosted type has an owner, and no move is open. Errors: timeout, stopped,
  // would_deadlock.
  Status wait_ready(milliseconds timeout, std::uint32_t members = 1) const;
  // Waits until the entities that have started or passivated here so far are recorded in the store
  // of remembered ids. Errors: store_unavailable, timeout, stopped, would_deadlock.
  Status flush(milliseconds timeout = kDefaultAskTimeout) const;
  // Reads the access file again, applies it to open sessions, and closes the connections of keys
  // that are no longer in it. After an error the old rules stay. The node's own key changes only
  // with a restart. Errors: those of check_security, stopped, would_deadlock.
  Status reload_access();
  // Real addresses, after port 0 was resolved.
  [[nodiscard]] std::string listen_address() const;
  [[nodiscard]] std::string name() const;
  // Hands all shards to other nodes, leaves the cluster, and stops. From when it has left, calls
  // end in `stopped`, and what was asked here before gets up to two seconds for its answers. Where
  // no other node hosts a type, what waits for the handlers of a pool half a second later is
  // refused. Errors: timeout (stopped all the same; either shards did not get away and are re-homed
  // by the others, or the entities that the text names were stuck or could not be saved or loaded),
  // would_deadlock.
  Status leave(milliseconds deadline);
  // Stops within a second without handing over. Asks end as in Client::stop. Idempotent. Inside a
  // callback or handler it throws std::logic_error, and the destructor aborts with a message.
  void stop();

  class Impl;

 private:
  explicit Node(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace shardbus
