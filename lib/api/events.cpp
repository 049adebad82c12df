#include "shardbus/events.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <thread>
#include <utility>

#include "api/admin_client.hpp"
#include "shardbus/control.hpp"

namespace shardbus {

class EventSubscription::Impl {
 public:
  Impl(detail::AdminClient admin, EventTopics topics) : admin_(std::move(admin)), topics_(topics) {}

  // Asks each source once. Throws ResultError only before any cursor has passed an event.
  ClusterEvents poll() {
    ClusterEvents out;
    std::vector<detail::AdminMember> members;
    if (topics_.entities || topics_.remember) members = admin_.members();
    if (topics_.cluster) read("", cluster_, out);
    for (const detail::AdminMember& member : members) {
      if (topics_.entities) read_member(member, "entities", out);
      if (topics_.remember) read_member(member, "remember", out);
    }
    // A node that is gone took its last events with it.
    const auto gone = [&](const auto& entry) {
      return std::ranges::count(members, entry.first.first, &detail::AdminMember::name) == 0;
    };
    if (std::erase_if(members_, gone) > 0) out.missed = true;
    subscribed_ = true;
    return out;
  }

 private:
  struct Cursor {
    std::string topic;
    std::optional<std::uint64_t> stream{};
    std::uint64_t after = 0;
    MSGPACK_DEFINE_MAP(topic, stream, after)
  };

  void read_member(const detail::AdminMember& member, const std::string& topic,
                   ClusterEvents& out) {
    const auto [cursor, added] = members_.try_emplace({member.name, topic}, Cursor{topic});
    out.missed = out.missed || added;
    if (!member.reachable) return;
    try {
      read(member.name, cursor->second, out);
    } catch (const ResultError&) {
      // One failing node must not hide the events of the others; its cursor is tried again.
      if (!subscribed_) throw;
    }
  }

  void read(const std::string& node, Cursor& cursor, ClusterEvents& out) const {
    const detail::AdminReply reply = admin_.ask(node, "events", pack(cursor));
    for (const detail::AdminValue& one : reply["events"].items()) {
      out.events.push_back({one["kind"].text(), one["time_ms"].number(), one["node"].text(),
                            one["type"].text(), one["shard"].as<std::uint32_t>(),
                            one["from"].text(), one["to"].text(), one["id"].text(),
                            one["reason"].text()});
    }
    out.missed = out.missed || !cursor.stream || reply["missed"].as<bool>();
    cursor.stream = reply["stream"].number();
    cursor.after = reply["next"].number();
  }

  detail::AdminClient admin_;
  EventTopics topics_;
  Cursor cluster_{"cluster"};
  std::map<std::pair<std::string, std::string>, Cursor> members_;  // by node and topic
  bool subscribed_ = false;
};

EventSubscription::EventSubscription(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
EventSubscription::EventSubscription(EventSubscription&&) noexcept = default;
EventSubscription& EventSubscription::operator=(EventSubscription&&) noexcept = default;
EventSubscription::~EventSubscription() = default;

Result<ClusterEvents> EventSubscription::next(milliseconds wait) {
  using Clock = std::chrono::steady_clock;
  constexpr milliseconds kPollInterval{50};
  const auto start = Clock::now();
  for (;;) {
    auto polled = detail::as_result([this] { return impl_->poll(); });
    const auto elapsed = std::chrono::floor<milliseconds>(Clock::now() - start);
    if (!polled || polled->missed || !polled->events.empty() || elapsed >= wait) return polled;
    std::this_thread::sleep_for(std::min(kPollInterval, wait - elapsed));
  }
}

Result<EventSubscription> ClusterControl::subscribe(EventTopics topics) const {
  if (!topics.cluster && !topics.entities && !topics.remember)
    return Status(Errc::invalid_argument,
                  "no topic is selected; set cluster, entities or remember");
  return detail::as_result([&] {
    auto impl =
        std::make_unique<EventSubscription::Impl>(detail::AdminClient(via_, timeout_), topics);
    (void)impl->poll();  // sets the cursors
    return EventSubscription(std::move(impl));
  });
}

}  // namespace shardbus
