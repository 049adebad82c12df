// `TestCluster`: a real node with a memory store and a clock that the test moves.
// lib/docs/entities/testing.md is the guide.
#pragma once

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "shardbus/node.hpp"
#include "shardbus/undelivered_message.hpp"

namespace shardbus {

struct TestClusterOptions {
  // Whether a durable entity is rebuilt from its stored data between any two messages.
  bool recover = true;
  // Real time for all that is due at one instant. A whole `advance` may take 30 times as long.
  milliseconds timeout{10'000};
  // For roles, handler threads, the log and so on. The cluster chooses `listen`, `testing`,
  // `run_on_caller` and the lease time.
  NodeOptions node{};
};

// Owns its node, and stops it when it is destroyed, after any handler that blocks has ended.
//
// Threads: any, but not from a handler or callback.
// Errors: every call throws ResultError, so that a test cannot overlook one. Only the refusal of
// a `deploy` is returned.
class SHARDBUS_EXPORT TestCluster {
 public:
  explicit TestCluster(TestClusterOptions options = {});

  // Sets the clock, which otherwise starts at the real time. It is cut to milliseconds.
  // Errors: invalid_argument (a type is hosted already, or the year is not 1970 to 2159).
  void start_at(std::chrono::system_clock::time_point time);

  // These take what Node::host does.
  void host(EntityType type) { node_.host(std::move(type)).check(); }
  template <class T, class... Arguments>
  void host(std::string name, Arguments... arguments) {
    node_.host<T>(std::move(name), std::move(arguments)...).check();
  }
  template <class T, FactoryOf<T> Factory = ConstructorArguments<>>
  void host(TypeOptions options = {}, Factory factory = {}) {
    node_.host<T>(std::move(options), std::move(factory)).check();
  }
  template <class T, FactoryOf<T> Factory>
  void host(Factory factory) {
    node_.host<T>(std::move(factory)).check();
  }
  // Replaces the hosted types of these names by another release, or goes back to an earlier one.
  // The node stops in order and starts again with the same address, clock, stored data and other
  // types. Entities that are not durable lose their state, and watches end; addresses stay valid.
  //
  // Returns what Node::host refuses, such as a renamed field (config_mismatch), and then changes
  // nothing. Threads: no other call of the cluster or its node may run meanwhile.
  [[nodiscard]] Status deploy(std::vector<EntityType> types);

  [[nodiscard]] EntityRef entity(std::string type, std::string id) const {
    return node_.entity(std::move(type), std::move(id));
  }
  // The same for a class with a definition; see define.hpp.
  template <class T>
  [[nodiscard]] TypedRef<T> entity(std::string id) const {
    return {node_.messenger(), std::move(id)};
  }
  // For queries, and for the address that workers and clients connect to.
  [[nodiscard]] Node& node() { return node_; }

  // Moves the clock, and returns once all that came due has been handled, in order of due time.
  // Errors: timeout (names what did not end), no_such_type (a message has no host),
  // invalid_argument. The clock then stays at the time that it had reached.
  void advance(milliseconds duration);
  // Waits for all tells and stored messages that are due, without moving the clock.
  void settle() { advance({}); }
  // Drops all entities, timers and mailboxes without running a hook. What is stored survives. A
  // handler that is suspended or on a handler thread loses its changes; nothing waits for it.
  void crash();
  // What Context::now gives to handlers.
  [[nodiscard]] std::chrono::system_clock::time_point now() const;
  // The stored messages that were given up, oldest first.
  [[nodiscard]] std::vector<UndeliveredMessage> dead_letters() const;

 private:
  std::string control(std::string_view method, std::string_view payload = {}) const;

  milliseconds timeout_;
  Node node_;
};

// A fixture that gives each test a new cluster. For GoogleTest, `Base` is `testing::Test` or
// `testing::TestWithParam<T>`.
template <class Base>
class ClusterFixture : public Base {
 public:
  explicit ClusterFixture(TestClusterOptions options = {}) : cluster(std::move(options)) {}

  TestCluster cluster;
};

}  // namespace shardbus
