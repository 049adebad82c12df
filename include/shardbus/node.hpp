// `Node`: one member of a cluster, inside your process. The header to start with.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "shardbus/control.hpp"
#include "shardbus/entity.hpp"
#include "shardbus/export.hpp"
#include "shardbus/function.hpp"
#include "shardbus/options.hpp"
#include "shardbus/plain_ports.hpp"
#include "shardbus/query.hpp"

namespace shardbus {

// A running node. Move-only; its destructor stops it at once (no hand-over of shards: call
// `leave()` first for that).
//
// Threads: all calls are safe from any; only those that wait (`wait_ready`, `leave`, `stop`, the
// destructor) not from one that is inside a callback or handler: it would wait for itself.
// lib/docs/cpp/process.md describes its own threads, signals and fork().
class SHARDBUS_EXPORT Node {
 public:
  // Binds the addresses, starts the threads, and begins to join; returns without waiting for that.
  // It waits up to 10 s for a host name in a listen address.
  // Errors: bad_address, address_in_use, invalid_argument (names the option), exhausted, and
  // those of open_store and check_security.
  static Result<Node> start(NodeOptions options);
  // The same with ports for plain ZeroMQ sockets. Host the types at once, because the PULL port is
  // open from here on. Errors: also those of check_plain_ports.
  static Result<Node> start_with_ports(NodeOptions options, PlainPorts ports);
  Node(Node&&) noexcept;
  Node& operator=(Node&&) noexcept;
  ~Node();

  // Offers to run entities of a type. Messages for it wait until the cluster has given out its
  // shards. Errors: invalid_argument (hosted already, no store for it, or names the value),
  // exhausted (more than 256 types, or 73,728 shards in all), config_mismatch (the cluster knows
  // another shard count or placement), stopped. Without the type's role, or with `proxy`, the node
  // runs none of it.
  Status host(EntityType type);
  // The same for a class with a definition: `node.host<Wallet>()`. See `defined_type` in
  // define.hpp for its defaults, and factory.hpp for `construct_with` and other factories.
  template <class T, FactoryOf<T> Factory = ConstructorArguments<>>
  Status host(TypeOptions options = {}, Factory factory = {}) {
    return host(detail::type_from_definition<T>(std::move(options), std::move(factory)));
  }
  template <class T, FactoryOf<T> Factory>
  Status host(Factory factory) {
    return host(detail::type_from_definition<T>({}, std::move(factory)));
  }
  // The same for any C++ type: `node.host<Counter>("counter", on<Add>("add"), on<Get>("get"))`.
  template <class T, class... M>
  Status host(std::string name, Method<M>... methods) {
    return host(entity_type<T>(std::move(name), TypeOptions{}, std::move(methods)...));
  }
  template <class T, class... M>
  Status host(std::string name, TypeOptions options, Method<M>... methods) {
    return host(entity_type<T>(std::move(name), std::move(options), std::move(methods)...));
  }
  // The same with `construct_with(arguments...)` or a function that returns a T; see factory.hpp.
  template <class T, FactoryOf<T> Factory, class... M>
  Status host(std::string name, Factory factory, Method<M>... methods) {
    return host(entity_type<T>(std::move(name), {}, std::move(factory), std::move(methods)...));
  }
  template <class T, FactoryOf<T> Factory, class... M>
  Status host(std::string name, TypeOptions options, Factory factory, Method<M>... methods) {
    return host(entity_type<T>(std::move(name), std::move(options), std::move(factory),
                               std::move(methods)...));
  }
  // As `host`, but if this node hosts the type already with the same options, it succeeds and
  // changes nothing. Code cannot be compared, so the first class or factory stays in use. Errors:
  // those of `host`; config_mismatch if the options differ.
  Status ensure_hosted(EntityType type);
  template <class T, class... M>
  Status ensure_hosted(std::string name, Method<M>... methods) {
    return ensure_hosted(entity_type<T>(std::move(name), TypeOptions{}, std::move(methods)...));
  }
  template <class T, class... M>
  Status ensure_hosted(std::string name, TypeOptions options, Method<M>... methods) {
    return ensure_hosted(
        entity_type<T>(std::move(name), std::move(options), std::move(methods)...));
  }
  template <class T, FactoryOf<T> Factory, class... M>
  Status ensure_hosted(std::string name, Factory factory, Method<M>... methods) {
    return ensure_hosted(
        entity_type<T>(std::move(name), {}, std::move(factory), std::move(methods)...));
  }
  template <class T, FactoryOf<T> Factory, class... M>
  Status ensure_hosted(std::string name, TypeOptions options, Factory factory,
                       Method<M>... methods) {
    return ensure_hosted(entity_type<T>(std::move(name), std::move(options), std::move(factory),
                                        std::move(methods)...));
  }

  // Address of an entity anywhere in the cluster.
  [[nodiscard]] EntityRef entity(std::string type, std::string id) const;
  // The same for a class with a definition; see define.hpp.
  template <class T>
  [[nodiscard]] TypedRef<T> entity(std::string id) const {
    return {messenger(), std::move(id)};
  }
  // The untyped calls.
  [[nodiscard]] const std::shared_ptr<Messenger>& messenger() const;
  // The stored views of a durable type. Nothing is sent before the first row is read.
  [[nodiscard]] ViewRows query(std::string type, ViewQuery which = {}) const {
    return {messenger(), std::move(type), std::move(which)};
  }
  // Queries and events of the cluster; `timeout` applies to each request.
  [[nodiscard]] ClusterControl control(milliseconds timeout = kDefaultAskTimeout) const {
    return ClusterControl(messenger(), timeout);
  }

  // Waits until the node is an up member of a deciding cluster with at least `members` up members,
  // every shard of every hosted type has an owner, and no move is open. New releases of those types
  // are then stored, unless the store has failed, and their new subscriptions have begun. One that
  // wants every event holds it up for at most two seconds, because it reports what it has missed.
  // Errors: timeout, stopped, would_deadlock, and config_mismatch if a hosted type conflicts with a
  // release that `host` did not know of yet.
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
  [[nodiscard]] PlainPorts ports() const;
  [[nodiscard]] std::string name() const;
  // Hands all shards to other nodes, leaves the cluster, and stops. Accepted messages that no other
  // node can take are handled first, and open asks are awaited. Once it has no shards or is the
  // last member, new calls from outside its handlers end in `stopped`. Errors: timeout (stopped all
  // the same; the text counts the work that was cut, names the entities that lost state, and says
  // if shards did not get away), stopped (`stop` cut it short), would_deadlock.
  Status leave(milliseconds deadline);
  // The same without waiting, so handlers and callbacks may call it too. A new thread calls `done`
  // once, when the node has stopped. `done` may destroy the node; elsewhere, the destructor waits
  // for `done`. Throws std::system_error if the process can have no more threads.
  void leave_async(milliseconds deadline, UniqueFunction<void(Status)> done);
  // Stops within a second without handing over. Asks end as in Client::stop. Idempotent. Inside a
  // callback or handler it throws std::logic_error, and the destructor aborts with a message.
  void stop();

  class Impl;

 private:
  friend class TestCluster;
  explicit Node(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

// What Node::start checks if `testing` is enabled. Errors: invalid_argument for a real store, seeds
// or an address beyond loopback.
SHARDBUS_EXPORT Status check_testing(const NodeOptions& options);

// What Node::start_with_ports checks before it binds. Errors: invalid_argument, naming the option.
SHARDBUS_EXPORT Status check_plain_ports(const NodeOptions& options, const PlainPorts& ports);

// Reads the file of a `file://` seed as a node would; blocks. Gives what is wrong with the entries
// that a node would skip, or "". Errors: bad_address if the file or all of its entries are
// unusable.
SHARDBUS_EXPORT Result<std::string> check_seed_file(const std::string& path);

}  // namespace shardbus
