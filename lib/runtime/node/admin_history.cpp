#include "runtime/node/admin_history.hpp"

#include <algorithm>
#include <optional>

#include "base/model/features.hpp"
#include "runtime/node/admin_changes.hpp"
#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kTraceLease = std::chrono::seconds(30);

struct EventsArguments {
  std::string topic = "cluster";
  std::optional<std::uint64_t> stream;
  std::optional<std::uint64_t> after;
  MSGPACK_DEFINE_MAP(topic, stream, after)
};

struct SinceArguments {
  std::uint32_t since_ms = 0;
  std::optional<std::string> type;
  MSGPACK_DEFINE_MAP(since_ms, type)
};

void write_event(AdminWriter& out, const ClusterEvent& event, const std::string& self) {
  const bool shard = event.kind.starts_with("shard.");
  const bool entity = event.kind.starts_with("entity.");
  const bool remember = event.kind.starts_with("remember.");
  out.map(shard || entity ? 6 : (remember ? 4 : 3));
  out.entry("kind", event.kind);
  out.entry("time_ms", event.time_ms);
  if (shard) {
    out.entry("type", event.type);
    out.entry("shard", event.shard);
    out.entry("from", event.from);
    out.entry("to", event.to);
  } else if (entity) {
    out.entry("node", self);
    out.entry("type", event.type);
    out.value(std::string_view("id"));
    out.bytes(event.id);
    out.entry("reason", event.reason);
  } else if (remember) {
    out.entry("node", self);
    out.entry("reason", event.reason);
  } else {
    out.entry("node", event.node);
  }
}

}  // namespace

void AdminHistory::observe(Time now, std::shared_ptr<const ClusterView> view) {
  const control::ControlStatus& status = view->status;
  if (view_ != nullptr && view_->status.self.key != status.self.key) {
    cluster_.restart();
    remember_.restart();
    traced_until_ = {};
  } else if (view_ != nullptr) {
    record_changes(*view_, *view, cluster_);
  }
  members_known_ = status.in_cluster;
  has_old_member_ = false;
  for (const control::MemberStatus& one : status.members) {
    if (one.traits.version.empty()) {
      members_known_ = false;
    } else if (std::ranges::count(one.traits.features, kLifecycleFeature) == 0) {
      has_old_member_ = true;
    }
  }
  // A joiner cannot know who was a member before it.
  const bool joined = status.members.size() > 1 && (view_ == nullptr || !view_->status.in_cluster);
  if (has_old_member_ || joined) old_member_at_ = now;
  view_ = std::move(view);
}

Result<std::string> AdminHistory::answer(Time now, std::string_view method,
                                         std::string_view payload, const Hosting& hosting) {
  return method == "events" ? events(now, payload) : deduplicates(now, payload, hosting);
}

Result<std::string> AdminHistory::events(Time now, std::string_view payload) {
  const auto given = unpack<EventsArguments>(payload);
  if (!given) return given.error();
  const bool entities = given->topic == "entities";
  const bool remember = given->topic == "remember";
  if (!entities && !remember && given->topic != "cluster") {
    return Status(Errc::invalid_argument, "topic is '" + given->topic.substr(0, 80) +
                                              "'; allowed: cluster, entities, remember");
  }
  if (entities && std::exchange(traced_until_, now + kTraceLease) <= now) entities_.restart();
  const auto page = (entities ? entities_ : (remember ? remember_ : cluster_))
                        .read(given->stream, given->after.value_or(0));
  const std::string& self = view_->status.self.name;
  AdminWriter out;
  out.map(6);
  out.entry("node", self);
  out.entry("stream", page.stream);
  out.entry("next", page.next);
  out.entry("missed", page.missed);
  out.entry("more", page.more);
  out.value(std::string_view("events"));
  out.array(page.events.size());
  for (const ClusterEvent& event : page.events) write_event(out, event, self);
  return std::string(out.result());
}

Result<std::string> AdminHistory::deduplicates(Time now, std::string_view payload,
                                               const Hosting& hosting) const {
  const auto given = unpack<SinceArguments>(payload);
  if (!given) return given.error();
  const auto type = std::ranges::find(hosting.types, given->type.value_or(""), &HostedType::name);
  const bool known = type != hosting.types.end();
  // Its operation ids are in the store, whoever the members were.
  if (known && type->placement.persistence != Persistence::none) return std::string(pack(true));
  const bool recently =
      old_member_at_ != kNever && now - old_member_at_ <= milliseconds(given->since_ms);
  if (recently && !has_old_member_ && given->type && !known && hosting.has_store)
    return Status(Errc::not_ready, "the type has no host yet and may be durable; try again");
  if (has_old_member_ || recently) return std::string(pack(false));
  if (!members_known_) return Status(Errc::not_ready, "not all members are known yet; try again");
  return std::string(pack(true));
}

}  // namespace shardbus::runtime
