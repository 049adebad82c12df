#include "core/access/policy.hpp"

#include <algorithm>
#include <array>

#include "base/model/journal.hpp"
#include "base/model/purge.hpp"

namespace shardbus::access {
namespace {

// Retries and split keys need these, and they tell no more than the routing table does.
// Every worker of a testing node sends the last.
constexpr std::array kForEveryClient{"where", "deduplicates", "test_flushed"};
// A method that is in neither list needs `admin`, so a new one is closed by default.
constexpr std::array kMonitoring{"status",   "members",  "shards",        "owners",
                                 "load",     "plan",     "moves",         "history",
                                 "stats",    "metrics",  "store_status",  "store_types",
                                 "workers",  "latency",  "database_plan", "flush_remembered",
                                 "releases", "describe", "check_release", "subscriptions"};
constexpr std::array kAudited{
    "down",        "order",          "repartition",        "give_up_queued",
    "store_state", "store_events",   "store_dead_letters", "store_remove_dead_letters",
    "purge",       "retire_release", "change_subscription"};

template <class List>
bool is_in(const List& list, std::string_view method) {
  return std::find(list.begin(), list.end(), method) != list.end();
}

bool covers(const Names& names, std::string_view name) {
  return names.contains(kAny) || names.contains(name);
}

std::shared_ptr<const Rights> rights_of_nodes() {
  const Names all{std::string(kAny)};
  return std::make_shared<const Rights>(
      Rights{std::string(kNodeName), {{std::string(kAny), all}}, all, true, true, 0});
}

}  // namespace

std::string why_denied(std::string_view type, std::string_view method) {
  if (method == kEventsMethod)
    return "may not follow " + std::string(type) + "; add it to `follow` in the access file";
  const std::string called = "may not call " + std::string(type) + "." + std::string(method);
  if (method == kPurgeMethod) return called + "; ask `purge` of `$node`, which needs `admin`";
  if (!type.starts_with('$')) return called + "; add it to `call` in the access file";
  const bool monitors = type == kNodeType && is_in(kMonitoring, method);
  return called + "; in the access file, set " +
         (monitors ? "`monitor = true` to look at the cluster, or `admin = true` to operate it"
                   : "`admin = true`");
}

bool is_audited(std::string_view method) {
  return is_in(kAudited, method);
}

bool Rights::may_send(std::string_view type, std::string_view method) const {
  if (type.starts_with('$')) {
    const bool open = is_in(kForEveryClient, method) || (monitor && is_in(kMonitoring, method));
    return admin || (type == kNodeType && open);
  }
  if (method == kEventsMethod) return may_follow(type);
  const auto allowed_by = [&](std::string_view entry) {
    const auto found = call.find(entry);
    return found != call.end() && covers(found->second, method);
  };
  return method != kPurgeMethod && (allowed_by(type) || allowed_by(kAny));
}

bool Rights::may_host(std::string_view type) const {
  return covers(host, type);
}

bool Rights::may_query(std::string_view type) const {
  return admin || covers(query, type);
}

bool Rights::may_follow(std::string_view type) const {
  return admin || covers(follow, type);
}

std::shared_ptr<const Rights> Policy::find(std::string_view key) const {
  if (const auto client = clients.find(key); client != clients.end()) return client->second;
  return is_in(node_keys, key) ? rights_of_nodes() : nullptr;
}

}  // namespace shardbus::access
