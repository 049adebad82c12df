// What goes into the coordinator and comes out of it, and what it shows of itself.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/model/allocation.hpp"
#include "base/model/keys.hpp"
#include "base/time.hpp"
#include "shardbus/options.hpp"
#include "shardbus/status.hpp"

namespace shardbus::coordinator {

// A node that is in the member set.
struct Peer {
  NodeKey key;
  MemberState state = MemberState::up;
  bool reachable = true;
  bool dead = false;
  bool leaving = false;
  bool heard = true;  // `hosts` and `traits` are known
  std::vector<HostedType> hosts;
  NodeTraits traits = {};
  std::string name = {};
  StopNeeds stop = {};
  friend bool operator==(const Peer&, const Peer&) = default;
};

// --- inputs (RegionReport and RegionAnswer are those of the model) ---
struct Decide {
  Term term;
  AllocationTable known;
};               // from now on; `known` is this node's table
struct Stop {};  // at once
struct View {
  std::vector<Peer> peers;  // oldest first; who is not in it is gone
  bool first_homes = true;  // shards that nobody ever owned may be given out
  // Full authority over a counted set without dead members, for more than a lease after the last
  // removal counted: whoever owned a shard of a strict type and is not in it has stopped.
  bool strict_homes = true;
  bool newer_table =
      false;  // a member that is heard has a newer table than this node: it is coming
  // Said to be dead, while no quorum has agreed to their removal. If this node is cut off, they go
  // on with their shards among the others.
  KeySet unproven_dead{};
  friend bool operator==(const View&, const View&) = default;
};
struct Tick {};  // acts on everything that was heard
// What an operator wants. It lasts with the table, except `move` and `apply`, which are done once:
// a later coordinator knows nothing of what they have not moved yet.
enum class OrderKind : std::uint8_t {
  cordon,    // node: gets no more shards
  drain,     // node: cordoned, and its shards go elsewhere
  uncordon,  // node: undoes both
  suspend,   // no moves for balance
  resume,
  move,     // shard to node, once
  pin,      // shard to node, and there it stays
  unpin,    // shard
  apply,    // the moves of `plan`, if that still is the plan
  confirm,  // for the member set, not for shards: whom evidence removed is gone for good
  split,    // shard
  merge,    // shard: undoes its last split, or its isolation
  isolate,  // the shard's type, and id
  release,  // likewise: undoes `isolate`
};
struct Order {
  OrderKind kind = OrderKind::resume;
  std::string node;
  ShardName shard;
  std::string plan;
  std::string actor;
  std::string id{};
  bool dry_run = false;    // for the last four kinds
  bool automatic = false;  // likewise: it comes from the autopilot
};
const char* name_of(OrderKind kind);
// Maps that a store has kept. One counts only for a type that has never had an owner.
struct StoredMaps {
  std::vector<TypeMap> types;
};
struct Busy {
  NodeKey node;
  BusyReport report;
};
using Input = std::variant<Decide, Stop, View, RegionReport, RegionAnswer, Order, Tick,
                           PartitionAnswer, StoredMaps, Busy>;

// One change of a partition map: ids go from one shard to another. One of the two begins or ends.
struct MapChange {
  enum class Phase : std::uint8_t {
    planned,     // a dry run
    gathering,   // both shards come to one node, under one generation
    preparing,   // members route straight to that node
    changing,    // it moves the ids
    publishing,  // members adopt the map
    done,
    failed,  // the map is as before
  };
  Generation ticket;
  OrderKind kind = OrderKind::split;
  std::string type{};
  ShardId from{};
  ShardId to{};
  std::string key{};  // the hash tag that is isolated or released
  NodeKey node{};     // where it happens
  NodeKey source{};   // the owner of `from` when it was ordered
  std::uint64_t version = 0;
  Phase phase = Phase::planned;
  std::string failure{};
  std::string actor{};
  Time started{};
  bool automatic = false;  // the autopilot ordered it
};

// --- outputs ---
struct Command {
  NodeKey to;
  RegionCommand command;
};
struct AskReport {
  NodeKey to;
  ReportRequest request;
};
struct Publish {
  TableDelta delta;
};
struct Note {
  std::string name;
  std::string text;
};
struct Ordered {  // the answer to an order; `code` ok: it is in the table, or under way
  Errc code = Errc::ok;
  std::string text;
  std::optional<MapChange> change{};
};
using Output = std::variant<Command, AskReport, Publish, Note, Ordered>;

std::string to_text(const Output& output);
std::string to_text(const Order& order);  // "move cart:3 b"

// What is being done with one shard. `prefer` gets it if `to` can no longer: it still has the
// entities' state.
enum class OpKind : std::uint8_t { none, rehome, handoff, freeze };
struct Op {
  OpKind kind = OpKind::none;
  NodeKey from;
  NodeKey to;
  NodeKey prefer;
  Generation generation;
  Generation frozen;  // rehome: of the handoff that was called off
  Time started{};
  Time resend_at{};
  Cause cause = Cause::placed;
  std::string actor;
  Time advanced{};         // handoff: the last report of progress, if any
  bool waiting = false;    // see RegionAnswer
  bool automatic = false;  // a step of the autopilot's merge

  [[nodiscard]] bool counts_as_move() const { return kind == OpKind::handoff && !waiting; }
};

// What would be moved if nothing limited it, now. `id` is that of this table and these moves.
struct PlannedMove {
  ShardName shard;
  NodeKey from;
  NodeKey to;
  Cause cause = Cause::balance;
  double busy = 0;  // seconds per second, like all loads below
};
struct NodeLoad {
  NodeKey node;
  std::uint32_t capacity = 1;
  double before = 0;
  double after = 0;
};
struct HotShard {  // alone more than any node should have
  ShardName shard;
  NodeKey node;
  double busy = 0;
};
struct LoadType {
  std::string type;
  std::string note;  // why its load is not used; empty: it is
};
struct Plan {
  std::string id;
  std::string frozen;  // why nothing is planned for balance; empty: it is
  std::vector<PlannedMove> moves;
  // Only if any type is load-aware.
  std::vector<LoadType> load_types{};
  std::vector<NodeLoad> loads{};
  std::vector<HotShard> hot{};
};

inline constexpr const char* kAutopilotActor = "autopilot";

// A change of a partition map that the autopilot wants.
struct Decision {
  [[nodiscard]] bool divides() const {
    return kind == OrderKind::split || kind == OrderKind::isolate;
  }

  OrderKind kind = OrderKind::split;
  ShardName shard{};
  std::string key{};    // to isolate or release
  double busy = 0;      // of the shard, the key, or both halves
  double level = 0;     // of its node over the mean, after the moves that can be made
  std::string waits{};  // why it is not due; empty: it is
};
struct AutopilotStatus {
  AutopilotMode mode = AutopilotMode::off;
  std::string paused{};  // why nothing is carried out; empty: it is
  std::vector<LoadType> skipped{};
  std::vector<Decision> decisions{};
};

struct Handoff {
  ShardName shard;
  Op op;
};

}  // namespace shardbus::coordinator
