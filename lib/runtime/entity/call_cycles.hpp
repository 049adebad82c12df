// Resolves deadlocks between handlers that wait for each other, and between them and a handoff.
//
// A cycle within one call chain shows on arrival. Others are found by edge chasing (Chandy, Misra
// and Haas, 1983), from each blocked ask back to the handlers that wait for it:
// lib/wire/LIFECYCLE.md.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <tuple>

#include "runtime/entity/turns.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {

class CallCycles {
 public:
  CallCycles(DataContext& context, AskTable& asks, EntityTable& table, Turns& turns)
      : context_(context), asks_(asks), table_(table), turns_(turns) {}

  // For a chained ask. False: it closes a cycle and was refused.
  bool admit(EntityShard& shard, const wire::Message& message, LetterTraits& traits);
  // False: it is an ordinary message.
  bool take_probe(EntityShard& shard, const wire::Message& message);
  // Sends probes for the entity's blocked asks, if that is due.
  void examine(Work& work);

  // Probes are sent after the fact, because routing them would reenter the runtime.
  struct Tell {
    std::string type, id;
    std::string_view method;
    std::string payload, headers;
  };
  [[nodiscard]] std::vector<Tell>& outbox() { return outbox_; }

 private:
  struct Probe {
    std::uint64_t target = 0;
    std::string type, id;
    std::uint64_t turn = 0;  // 0: the origin is blocked by its draining shard
    std::uint64_t letter = 0;
    std::uint64_t round = 0;
    MSGPACK_DEFINE_ARRAY(target, type, id, turn, letter, round)
  };

  void chase(Work& work, const Probe& probe, wire::CallChain path);
  void let_through(Work& work, std::uint64_t ask, wire::CallChain hooks);
  void send(const wire::CallChain& to, std::string_view method, Probe probe,
            const wire::CallChain& path);
  std::string report(const wire::CallChain& cycle);

  DataContext& context_;
  AskTable& asks_;
  EntityTable& table_;
  Turns& turns_;
  std::vector<Tell> outbox_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> seen_;  // round, turn
};

}  // namespace shardbus::runtime
