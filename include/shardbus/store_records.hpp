// What a Store reads and writes. All are plain values. Ids, names of reminders, operation ids,
// states and payloads are any bytes. Times are Unix milliseconds by the store's clock.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "shardbus/status.hpp"

namespace shardbus::store {

// --- split shards ---

// A shard that was split off another, its root, has the root's number plus a multiple of this in
// the store. A root and all that were split off it are a family, and share one database.
inline constexpr std::uint32_t kFamilyStride = std::uint32_t{1} << 16;
constexpr std::uint32_t root_of(std::uint32_t shard) {
  return shard % kFamilyStride;
}

// A type's partition map, as it was when one family last changed.
struct Partition {
  std::string type;
  std::string layout{};  // see LeaseRequest; maps of different layouts are independent
  std::uint32_t root = 0;
  std::uint64_t version = 0;  // 0: none is stored
  std::string map{};          // any bytes
};

// --- failover ---

// One line of a database's history. Commits are lost only where a later one begins.
struct Timeline {
  std::uint64_t database = 0;  // 53 bits; the same for all who share the data
  std::uint64_t number = 0;    // 53 bits; 0: the store has no timelines
  // A commit that is part of it, by which an older copy can be recognised. Both may be 0.
  std::uint64_t writer = 0;
  std::uint64_t commit = 0;
  friend bool operator==(const Timeline&, const Timeline&) = default;
};

// --- leases ---

// One incarnation of a node.
struct Owner {
  std::uint64_t key = 0;  // 53 bits; alone decides whether two owners are the same
  std::string name{};
  std::uint64_t incarnation = 0;
};

struct LeaseRequest {
  std::string type;
  std::uint32_t shard = 0;
  // Names the mapping from ids to shards. A type changes its layout only while it has no valid
  // lease: until then, a request with another one is not granted.
  std::string layout{};
  std::uint64_t displace = 0;  // key of an owner whose valid lease may be taken
  bool pinned = false;         // nobody may displace this lease
  // Of the requester's partition map. It is not granted if the shard's family has a newer one.
  std::uint64_t map_version = 0;
};

struct Lease {
  bool granted = false;
  // 1 for the first grant, and one more for each. It jumps ahead if grants may have been lost.
  std::uint64_t epoch = 0;
  Owner holder{};
  std::string layout{};        // that of the type now
  Partition partition{};       // set if it is newer than the request's
  std::uint64_t timeline = 0;  // see Timeline::number
};

struct Fence {
  std::string type;
  std::uint32_t shard = 0;
  std::uint64_t epoch = 0;
  // Unless they are 0, the fence is also stale under another owner or on another timeline.
  std::uint64_t owner = 0;     // Owner::key; the same for all fences of a call
  std::uint64_t timeline = 0;  // Lease::timeline
};

// --- what an entity has ---

struct Event {
  std::uint64_t revision = 0;
  std::uint32_t version = 0;
  std::string data{};
  std::uint64_t epoch = 0;   // set by the store
  std::int64_t time_ms = 0;  // likewise
};

// A state, or a snapshot of the events up to its revision.
struct State {
  std::uint64_t revision = 0;
  std::uint32_t version = 0;
  std::shared_ptr<const std::string> data{};  // null: none
};

struct Operation {
  std::string id;
  std::uint64_t fingerprint = 0;  // of the message; 53 bits
  Errc code = Errc::ok;
  std::string reply{};  // the payload, or the text of an error
  std::int64_t keep_ms =
      0;  // in a commit: the store may drop it this early; 0: the usual retention
};

struct OutboxMessage {
  std::uint64_t sequence = 0;  // orders and identifies the stored messages of one sender
  std::string type{};          // of the receiver
  std::string id{};
  std::string method{};
  std::string headers{};
  std::string payload{};
  std::int64_t created_ms = 0;
};

struct Reminder {
  std::string name;
  std::int64_t due_ms = 0;
  std::int64_t period_ms = 0;  // 0: fires once
  std::string method{};
  std::string payload{};
};

struct DeadLetter {
  OutboxMessage message;
  Errc code = Errc::ok;
  std::string text{};  // any bytes
  // These are set by the store.
  std::uint64_t number = 0;
  std::string sender_type{};
  std::string sender_id{};
  std::int64_t time_ms = 0;
};

// --- commits ---

// Removals apply before additions.
struct EntityWrite {
  std::string id;
  std::uint64_t expected_revision = 0;  // 0: it has never been changed
  std::uint64_t revision = 0;           // afterwards; may be the same
  std::optional<State> state{};         // replaces the stored one
  std::uint64_t remove_events_to = 0;   // up to and including this revision
  std::vector<Event> events{};
  std::vector<Operation> operations{};  // distinct; each replaces one with its id
  std::vector<std::uint64_t> remove_outbox{};
  std::vector<OutboxMessage> outbox{};
  std::vector<std::string> remove_reminders{};
  std::vector<Reminder> reminders{};  // distinct; each replaces one with its name
  std::vector<DeadLetter> dead_letters{};
  std::optional<std::string> view{};  // a JSON object replaces the stored one; empty removes it
};

// All of it is applied, or none. Without writes, it only checks the fence.
struct ShardCommit {
  Fence fence;
  std::vector<EntityWrite> writes{};  // of distinct entities
  bool release = false;               // ends the lease afterwards
};

struct Commit {
  std::uint64_t writer = 0;           // Owner::key; see Description::several_writers
  std::uint64_t number = 0;           // grows with each commit of the writer, from 1
  std::vector<ShardCommit> shards{};  // distinct, in any order
  // Each expected revision was read or written under its fence. A store may then check an append
  // by the revisions of its events alone.
  bool fenced_revisions = false;
  // A member is older than 0.4.0, so the store should write only what that member can read.
  bool older_readers = false;
};

enum class Outcome : std::uint8_t {
  committed,
  stale,     // the lease has another epoch, has expired or was released
  conflict,  // an entity's revision is not the expected one
};

// --- reads ---

struct EntityKey {
  std::string type;
  std::string id;
  std::optional<std::uint32_t> shard{};  // nodes set it; it saves a search of several databases
};

inline constexpr std::size_t kLoadedOperationsMax = 256;

// All defaults for an entity that has nothing stored.
struct StoredEntity {
  Status fault{};  // store_corrupt: this entity cannot be read
  std::uint64_t revision = 0;
  std::uint64_t epoch = 0;  // of the last change of the revision
  State state{};
  std::vector<Event> events{};          // all after the state, in order
  std::vector<OutboxMessage> outbox{};  // in order
  std::vector<Reminder> reminders{};
  std::vector<std::string> operations{};  // ids; kLoadedOperationsMax of them if there are more
  std::string view{};                     // empty: none
};

struct OperationKey {
  EntityKey entity;
  std::string id;
};

// Asks for the entities with an outbox message, or with a reminder that is due by `until_ms`.
struct DueQuery {
  std::string type;
  // Those written under another layout of the type are included, whatever their shard.
  std::vector<std::uint32_t> shards{};
  std::int64_t until_ms = 0;
  std::optional<std::string> after{};  // ids come in byte order
  std::uint32_t limit = 1000;
};

// Asks for the views of a type, or for the ids of its entities that have a state or events.
struct Scan {
  std::string type;
  bool views = true;
  std::string from{};          // the lowest id wanted; ids come in byte order
  std::uint32_t limit = 1000;  // rows to examine in each database; at least 1
};

struct ScanPage {
  struct Entry {
    std::string id;
    std::string view{};
  };
  std::vector<Entry> entries{};  // may be few or none although more follow
  std::string next{};            // `from` for the next page; empty: this is the last
};

struct TypeSummary {
  std::string type;
  std::uint64_t entities = 0;  // with a state or events
  std::uint64_t events = 0;
  std::uint64_t operations = 0;
  std::uint64_t outbox = 0;
  std::uint64_t reminders = 0;
  std::uint64_t dead_letters = 0;
  std::uint64_t remembered = 0;
  std::uint64_t leases = 0;  // valid ones
  std::uint64_t highest_epoch = 0;
};

struct Description {
  std::string kind;      // "sqlite", "postgresql", "memory"
  std::string location;  // without a password
  std::string identity;  // at most 40 bytes of text; the same for all who share the data
  std::uint32_t schema = 0;
  bool shared = false;                  // several nodes can use it
  std::vector<std::string> types{};     // that had stored entities when it was opened
  std::vector<Partition> partitions{};  // the newest of each type and layout when it was opened
  bool several_writers = false;  // a node may also commit as a writer other than its Owner::key
  bool views = false;            // it keeps EntityWrite::view, and has Store::scan
  bool standby = false;          // set by RowDatabase: it may lack the latest commits
};

// The connections to one database that commits and loads can use.
struct PoolLoad {
  std::uint32_t database = 0;  // its number; 0 is the first
  std::uint32_t size = 0;
  double busy_seconds = 0;  // of all of them together, since the database was opened
};

struct Health {
  bool available = true;  // false while the circuit breaker is open
  std::string last_error{};
  std::uint32_t connections = 0;
  std::uint64_t queued = 0;       // calls
  std::uint64_t rolled_back = 0;  // times that the database lost commits which it had acknowledged
  std::vector<PoolLoad> pools{};
};

}  // namespace shardbus::store
