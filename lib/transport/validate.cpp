#include "transport/validate.hpp"

#include <algorithm>
#include <cctype>
#include <set>

#include "base/model/behaviour.hpp"
#include "base/model/busy.hpp"
#include "base/model/features.hpp"
#include "transport/node_addresses.hpp"
#include "transport/seeds.hpp"
#include "wire/headers.hpp"
#include "wire/limits.hpp"

namespace shardbus::transport {
namespace {

Status bad(const std::string& what, const std::string& value, const std::string& range) {
  return {Errc::invalid_argument, what + " is " + value + "; allowed: " + range};
}

// Of a text that may be of any length.
std::string shown(std::string_view text) {
  constexpr std::size_t kShown = 40;
  std::string scratch;
  std::string quoted = "\"" + std::string(wire::clean_text(text.substr(0, kShown), scratch)) + "\"";
  if (text.size() <= kShown) return quoted;
  return quoted + "... (" + std::to_string(text.size()) + " bytes)";
}

Status in_range(const char* name, std::int64_t value, std::int64_t low, std::int64_t high) {
  if (value >= low && value <= high) return {};
  return bad(name, std::to_string(value), std::to_string(low) + " to " + std::to_string(high));
}

bool is_name(std::string_view text) {
  return !text.empty() && text.size() <= wire::kNodeNameBytesMax &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '.' || c == '_' || c == ':' || c == '-';
         });
}

Status traits(const NodeOptions& options) {
  const char* letters = "64 of letters, digits and . _ : -";
  if (!options.zone.empty() && !is_name(options.zone)) {
    return bad("zone", "\"" + options.zone + "\"", std::string("0 to ") + letters);
  }
  for (const std::string& role : options.roles) {
    if (!is_name(role)) return bad("a role", "\"" + role + "\"", std::string("1 to ") + letters);
  }
  if (options.roles.size() > wire::kRolesMax) {
    return bad("number of roles", std::to_string(options.roles.size()),
               "0 to " + std::to_string(wire::kRolesMax));
  }
  return in_range("capacity", options.capacity, 1, wire::kCapacityMax);
}

Status addresses(const NodeOptions& options) {
  if (Status listens = check_addresses(options); !listens) return listens;
  const auto seeds = normal_seeds(options.seeds);
  return seeds ? Status() : Status(Errc::bad_address, "seed " + seeds.error().text());
}

Status downing(const NodeOptions& options) {
  const bool by_size = options.downing == DowningPolicy::static_quorum;
  if (by_size && options.quorum_size == 0) {
    return {Errc::invalid_argument,
            "downing = static-quorum needs quorum_size: how many members must reach each other"};
  }
  if (!by_size && options.quorum_size != 0) {
    return {Errc::invalid_argument, "quorum_size belongs to downing = static-quorum alone"};
  }
  if (!options.down_if_alone && options.downing != DowningPolicy::keep_oldest) {
    return {Errc::invalid_argument, "down_if_alone belongs to downing = keep-oldest alone"};
  }
  const bool shared_store =
      options.store.custom != nullptr || options.store.url.starts_with("postgres");
  if (options.downing == DowningPolicy::lease_majority && !shared_store) {
    return {Errc::invalid_argument,
            "downing = lease-majority needs a lease store; set store to a PostgreSQL URL"};
  }
  return {};
}

Status custom_function(const std::string& what, const std::string& id, bool callable) {
  if (!is_name(id) || id.size() > kCustomIdBytesMax) {
    return bad("id of " + what, shown(id), "1 to 48 of letters, digits and . _ : -");
  }
  return callable ? Status() : bad("function of " + what + " " + shown(id), "empty", "a function");
}

Status custom_functions(const NodeOptions& options) {
  constexpr std::int64_t kMost = 24;  // both kinds together must fit the settings of a join
  std::set<std::string> types, ids;
  for (const CustomPartitioner& one : options.partitioners) {
    if (Status valid = custom_function("partitioner", one.id, one.shard_of != nullptr); !valid)
      return valid;
    if (!is_text(one.type, wire::kTypeBytesMax) || !types.insert(one.type).second) {
      return bad("type of partitioner " + one.id, shown(one.type),
                 "1 to 64 bytes of UTF-8, each type once");
    }
  }
  for (const CustomAllocation& one : options.allocation_strategies) {
    if (Status valid = custom_function("allocation strategy", one.id, one.choose != nullptr);
        !valid)
      return valid;
    if (!ids.insert(one.id).second)
      return bad("id of allocation strategy", shown(one.id), "each id once");
  }
  const Status few = in_range("number of partitioners", std::ssize(types), 0, kMost);
  return few ? in_range("number of allocation_strategies", std::ssize(ids), 0, kMost) : few;
}

}  // namespace

Status validate(const NodeOptions& options) {
  if (!is_text(options.cluster, wire::kNodeNameBytesMax)) {
    return bad("cluster", shown(options.cluster), "1 to 64 bytes of UTF-8");
  }
  if (!options.name.empty() && !is_name(options.name)) {
    return bad("name", "\"" + options.name + "\"", "1 to 64 of letters, digits and . _ : -");
  }
  Status endpoints = addresses(options);
  if (!endpoints) return endpoints;
  Status policy = downing(options);
  if (!policy) return policy;
  Status placed = traits(options);
  if (!placed) return placed;
  if (Status custom = custom_functions(options); !custom) return custom;
  for (const Status& checked :
       {in_range("workers", options.workers, 0, 256),
        in_range("blocking_threads", options.blocking_threads, 1, 4096),
        in_range("gossip_interval ms", options.gossip_interval.count(), 20, 300),
        in_range("failure_timeout ms", options.failure_timeout.count(), 500, 60'000),
        in_range("stable_after ms", options.stable_after.count(), 100, 300'000),
        in_range("quorum_size", options.quorum_size, 0, wire::kMembersMax),
        in_range("autopilot.threshold_percent", options.autopilot.threshold_percent, 5, 1000),
        in_range("autopilot.changes_per_minute", options.autopilot.changes_per_minute, 1, 600),
        in_range("autopilot.merge_after ms", options.autopilot.merge_after.count(), 1000,
                 86'400'000),
        in_range("min_members", options.min_members, 1, wire::kMembersMax),
        in_range("handoff_timeout ms", options.handoff_timeout.count(), 100, 600'000),
        in_range("ping_interval ms", options.ping_interval.count(), 100, 60'000),
        in_range("client_credit", options.client_credit, 1, 1 << 20),
        in_range("peer_credit", options.peer_credit, 64, 1 << 20),
        in_range("buffered_messages", options.buffered_messages, 1, 1 << 24),
        in_range("store.connections", options.store.connections, 2, 64),
        in_range("store.timeout ms", options.store.timeout.count(), 100, 600'000),
        in_range("store.lease_time ms", options.store.lease_time.count(), 500, 600'000),
        in_range("store.operation_retention ms", options.store.operation_retention.count(), 1000,
                 kLongestDelay.count()),
        in_range("remember.queue", options.remember.queue, 1, 1 << 24),
        in_range("remember.restart_rate", options.remember.restart_rate, 1, 10'000'000),
        in_range("sessions", options.sessions, 1, 1 << 20),
        in_range("pending_asks", options.pending_asks, 1, (1 << 24) - 1)}) {
    if (!checked) return checked;
  }
  return {};
}

Status validate(const EntityType& type) {
  if (!is_text(type.name, wire::kTypeBytesMax) || type.name.front() == '$') {
    return bad("entity type", shown(type.name), "1 to 64 bytes of UTF-8, not starting with $");
  }
  if (!type.create) return bad("create of type " + type.name, "empty", "a function");
  Status shards = in_range("shard_count", type.options.shard_count, 1, wire::kShardCountMax);
  if (!shards) return shards;
  const RebalancePolicy& policy = type.options.rebalance;
  for (const Status& checked :
       {in_range("rebalance.threshold", policy.threshold, 1, wire::kShardCountMax),
        in_range("rebalance.concurrency", policy.concurrency, 0, wire::kShardCountMax),
        in_range("rebalance.load_threshold_percent", policy.load_threshold_percent,
                 kLoadThresholdMin, kLoadThresholdMax),
        in_range("rebalance.load_moves_per_minute", policy.load_moves_per_minute, 0,
                 wire::kShardCountMax),
        in_range("rebalance.load_smoothing_seconds", policy.load_smoothing_seconds, 1,
                 kLoadSmoothingMax)}) {
    if (!checked) return checked;
  }
  if (!type.options.role.empty() && !is_name(type.options.role)) {
    return bad("role of type " + type.name, "\"" + type.options.role + "\"",
               "0 to 64 of letters, digits and . _ : -");
  }
  const std::string roles = roles_of(type);
  if (!std::ranges::all_of(type.options.roles, is_name) || roles.size() > wire::kNodeNameBytesMax) {
    return bad("roles of type " + type.name, "\"" + roles + "\"",
               "names of letters, digits and . _ : -, with 64 bytes in all");
  }
  if (!type.refusal) return {type.refusal.code(), "type " + type.name + ": " + type.refusal.text()};
  if (type.options.persistence == Persistence::state && !type.saves) {
    return {Errc::invalid_argument, "type " + type.name +
                                        " has Persistence::state; give it a public member `state` "
                                        "that msgpack can pack, or `save` and `load`"};
  }
  if (type.options.persistence == Persistence::events && !type.applies) {
    return {Errc::invalid_argument,
            "type " + type.name +
                " has Persistence::events; give it `using StoredEvent = E;` and `apply(const E&)`"};
  }
  return check_behaviour(behaviour_of(type));
}

bool headers_fit(const Outgoing& message) {
  return message.headers.size() <= wire::kUserHeadersBytesMax &&
         wire::is_header_map(message.headers);
}

Status explain(Fault fault, const Outgoing& message, milliseconds timeout) {
  switch (fault) {
    case Fault::none:
      return {};
    case Fault::type:
      return bad("entity type", shown(message.type), "1 to 64 bytes of UTF-8");
    case Fault::id:
      return bad("entity id", shown(message.id), "0 to 256 bytes");
    case Fault::method:
      return bad("method", shown(message.method), "1 to 128 bytes of UTF-8");
    case Fault::payload:
      return {Errc::too_large, "the payload has " + std::to_string(message.payload.size()) +
                                   " bytes; the limit is " +
                                   std::to_string(wire::kPayloadBytesMax)};
    case Fault::headers:
      return bad("headers", shown(message.headers), "one msgpack map of at most 3072 bytes");
    case Fault::timeout:
      return in_range("timeout ms", timeout.count(), 1, wire::kTimeLeftMsMax);
  }
  return {};
}

}  // namespace shardbus::transport
