// The allocation table and the messages that move a shard.
// The states and rules are in lib/wire/NODES.md "Handoff".
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/model/cluster.hpp"
#include "base/model/partition.hpp"

namespace shardbus {

// Names one shard of one type in control messages (the data path uses small indices).
struct ShardName {
  std::string type;
  ShardId shard;
  friend auto operator<=>(const ShardName&, const ShardName&) = default;
};

// Who owns one shard. An entry without an owner is not allocated.
struct TableEntry {
  NodeKey owner;
  Generation generation;
  friend bool operator==(const TableEntry&, const TableEntry&) = default;
};

struct TypeTable {
  std::string name;
  std::uint32_t shard_count = 0;
  // Indexed by shard. Beyond `shard_count` come those that are, or have been, split off.
  std::vector<TableEntry> entries;
  PartitionMap map{};
  std::vector<ShardId> unsettled{};  // see TypeMap
  friend bool operator==(const TypeTable&, const TypeTable&) = default;
};

// Where an operator wants a shard; the node need not be there yet.
struct Pin {
  ShardName shard;
  std::string node;
  friend bool operator==(const Pin&, const Pin&) = default;
};

// What operators have ordered to last. It travels with the table, so it outlives the coordinator
// that took the order, and names nodes by name, so it holds for their next incarnations too.
struct Orders {
  std::vector<std::string> cordoned;  // get no more shards; ordered
  std::vector<std::string> draining;  // get none, and lose what they have; ordered
  bool suspended = false;             // no moves for balance
  std::vector<Pin> pins;              // ordered by shard
  friend bool operator==(const Orders&, const Orders&) = default;
};

// Shard -> owner for all types. Types are ordered by name.
struct AllocationTable {
  TableVersion version;
  std::vector<TypeTable> types;
  Orders orders{};
  friend bool operator==(const AllocationTable&, const AllocationTable&) = default;
};

// Why an entry of the table changed.
enum class Cause : std::uint8_t {
  placed = 0,    // it had no owner
  lost = 1,      // its owner died, or was removed
  balance = 2,   // so that nodes have equal shares
  leaving = 3,   // its owner leaves, or may not own it any more
  drained = 4,   // an operator drains its owner
  ordered = 5,   // an operator moved it
  pinned = 6,    // an operator pinned it
  undone = 7,    // a move was called off, and the old owner goes on
  reported = 8,  // a new coordinator learned it from the owner
  unhosted = 9,  // no node hosts its type any more
  split = 10,    // it gives ids to a new shard, or is that one
  merged = 11,   // it takes the ids of another shard, or is that one
};

// One changed entry of the table. `actor`: the operator behind it; empty: the coordinator alone.
struct TableChange {
  ShardName shard;
  std::uint32_t shard_count = 0;
  TableEntry entry;
  Cause cause = Cause::placed;
  std::string actor{};
  friend bool operator==(const TableChange&, const TableChange&) = default;
};

// Published at once when a coordinator changes the table. Applies to `from` only; anybody else
// pulls the whole table.
struct TableDelta {
  TableVersion from;
  TableVersion to;
  std::vector<TableChange> changes;
  bool new_orders = false;
  Orders orders{};              // all of them, where they changed
  std::vector<TypeMap> maps{};  // those that changed
  friend bool operator==(const TableDelta&, const TableDelta&) = default;
};

enum class RegionState : std::uint8_t {
  none = 0,
  owner = 1,
  sending = 2,
  forward = 3,
  incoming = 4,
  frozen = 5,
};

// --- commands of a coordinator to a region. Idempotent; repeated until answered. ---
struct BeginHandoff {  // to the owner
  ShardName shard;
  Generation generation;  // of the next owner
  NodeKey next;
  bool patient = false;  // it will be tried again, so the owner may put it off
  friend bool operator==(const BeginHandoff&, const BeginHandoff&) = default;
};
struct PrepareHandoff {  // to the next owner
  ShardName shard;
  Generation generation;
  NodeKey from;
  friend bool operator==(const PrepareHandoff&, const PrepareHandoff&) = default;
};
struct FreezeShard {  // to the next owner: say whether you own `generation`, or never will
  ShardName shard;
  Generation generation;
  NodeKey from;
  friend bool operator==(const FreezeShard&, const FreezeShard&) = default;
};
struct RehomeShard {  // to any node: own it afresh
  ShardName shard;
  std::uint32_t shard_count = 0;
  Generation generation;
  Generation
      frozen;  // of a handoff that was called off: who still sends it takes back what it sent
  friend bool operator==(const RehomeShard&, const RehomeShard&) = default;
};
struct PartitionCommand {
  enum class Step : std::uint8_t {
    prepare =
        0,       // to every member: send `shards` straight to `entry`, with nothing on other routes
    change = 1,  // to their owner: move the ids from the first of `shards` to the second
    adopt = 2,   // to every member: use the map, with nothing under way that used an older one
  };
  Step step = Step::prepare;
  Generation ticket;  // unique; the answer repeats it
  TypeMap type;       // the next map for `change`, else the current one
  std::vector<ShardId> shards;
  TableEntry entry;      // of all `shards`; empty for `adopt`
  bool patient = false;  // a long handler puts the change off, and is never abandoned
  friend bool operator==(const PartitionCommand&, const PartitionCommand&) = default;
};
using RegionCommand =
    std::variant<BeginHandoff, PrepareHandoff, FreezeShard, RehomeShard, PartitionCommand>;

// --- what a region tells the coordinator. ---
enum class RegionAnswerKind : std::uint8_t {
  owned = 1,   // this node owns the shard with `generation` (also the ACK of a move)
  frozen = 2,  // this node does not own `generation` and never will
  // From the old owner, about the move to `generation`.
  progress = 5,  // it has advanced since the last report
  refused = 6,   // it would lose state, so the shard stays
};
struct RegionAnswer {
  RegionAnswerKind kind = RegionAnswerKind::owned;
  ShardName shard;
  Generation generation;
  NodeKey node;
  bool waiting = false;  // with `progress`: for a long handler, so other moves need not
  friend bool operator==(const RegionAnswer&, const RegionAnswer&) = default;
};

struct PartitionAnswer {
  Generation ticket;  // unknown: no answer, but a map that the store has and the node lacks
  NodeKey node;
  TypeMap type;           // the map is filled only without a ticket
  std::string refusal{};  // why the command was not carried out, with the remedy; empty: it was
  friend bool operator==(const PartitionAnswer&, const PartitionAnswer&) = default;
};

// One shard in a region's report to a new coordinator.
struct ReportedShard {
  ShardName shard;
  std::uint32_t shard_count = 0;
  RegionState state = RegionState::none;
  Generation generation;
  NodeKey other;  // next (sending, forward) or from (incoming)
  friend bool operator==(const ReportedShard&, const ReportedShard&) = default;
};
struct ReportRequest {
  Term term;
  NodeKey claimant;
  friend bool operator==(const ReportRequest&, const ReportRequest&) = default;
};
// A shard without a worker, in which an ask of a handler on `asker` waits. If every member leaves,
// any awaited message counts, and `asker` is nobody.
struct UnservedShard {
  ShardName shard;
  NodeKey asker;
  // NOLINTNEXTLINE(modernize-use-nullptr): a defaulted <=> compares with 0
  friend auto operator<=>(const UnservedShard&, const UnservedShard&) = default;
};
struct RegionReport {
  Term term;
  NodeKey claimant;
  NodeKey node;
  std::vector<ReportedShard> shards;      // every shard whose state is not `none`, ordered
  std::vector<TypeMap> maps{};            // of the types that have one
  std::vector<std::string> keeps{};       // types whose queued tells need their shards to stay
  std::vector<UnservedShard> unserved{};  // ordered
  friend bool operator==(const RegionReport&, const RegionReport&) = default;
};

// --- between control loops, over the peer links ---
struct Setting {  // of a node's configuration, as text
  std::string name;
  std::string value;
  friend bool operator==(const Setting&, const Setting&) = default;
};
struct JoinRequest {  // from a node that is in no cluster to the coordinator it knows
  std::string cluster;
  NodeInfo node;
  std::vector<HostedType> hosts;
  std::vector<Setting> settings{};  // that all nodes of a cluster should have alike
  std::vector<TypeMap> maps{};      // that its store has kept
  friend bool operator==(const JoinRequest&, const JoinRequest&) = default;
};
struct JoinRefused {  // the text shows both values
  std::uint16_t code = 0;
  std::string text;
  friend bool operator==(const JoinRefused&, const JoinRefused&) = default;
};
struct TablePull {  // "I have `have`; send me yours"
  TableVersion have;
  friend bool operator==(const TablePull&, const TablePull&) = default;
};
struct TablePart {  // a whole table (in parts only when it exceeds a frame; `last` ends it)
  AllocationTable table;
  friend bool operator==(const TablePart&, const TablePart&) = default;
};
struct DownRequest {  // an operator's word that a member is dead
  NodeKey node;
  friend bool operator==(const DownRequest&, const DownRequest&) = default;
};
using ControlMessage =
    std::variant<BeginHandoff, PrepareHandoff, FreezeShard, RehomeShard, RegionAnswer,
                 ReportRequest, RegionReport, JoinRequest, JoinRefused, TablePull, TablePart,
                 DownRequest, Digest, TableDelta, PartitionCommand, PartitionAnswer>;

}  // namespace shardbus
