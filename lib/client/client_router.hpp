// Sends a client's messages along their routes, or buffers them until there is one.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "base/raised.hpp"
#include "client/call_outcomes.hpp"
#include "client/split_route.hpp"
#include "core/delivery/route.hpp"

namespace shardbus::client {

// Guarantees that the messages to one shard leave in order, and bounds those that wait. It only
// follows the routes, which RouteKeeper changes.
class ClientRouter {
 public:
  static constexpr Duration kTellPatience = std::chrono::seconds(5);  // a tell has no deadline
  struct Held {
    std::string envelope;
    std::uint64_t slot = 0;
    Time deadline = kNever;
    ByteLease room{};
    std::uint64_t serial = 0;  // 0 if it was put back
  };
  // Lists: there is one for every shard, and an empty deque takes half a KiB.
  using HeldMessages = std::list<Held>;
  struct Shard {
    HeldMessages held;                  // beside the route: every message asks both
    std::unique_ptr<SplitRoute> split;  // while it is set, `route` only follows the owner
    core::Route route;
    bool fenced = false;  // noted by RouteKeeper
    Time fenced_until{};  // the last time that a live session carried its fence
    std::uint64_t repeated_fence = 0;
  };
  struct Type {
    std::string name;
    std::vector<Shard> shards;
  };

  // `now` is the time of the open pass.
  ClientRouter(ClientSessions& sessions, CallOutcomes& outcomes, const Time& now, bool smart)
      : sessions_(sessions), outcomes_(outcomes), now_(now), smart_(smart) {}

  // Slot 0 is a tell.
  Errc submit(wire::Message& message, std::uint64_t slot, Time deadline);
  // Sends what the client has accepted before, so that no full queue refuses it.
  template <class Send>
  Errc accept(Send send) {
    const Raised accepted(sessions_.accepted());
    sessions_.hurry();
    return send();
  }
  void release(Type& type, std::uint32_t index);
  void send_lobby();
  void put_back(const std::vector<std::string>& unsent);
  void on_session_leaving();
  void on_locked_out();
  // Nothing that went through that node is on its way any more.
  void forget_home(NodeKey node) {
    std::erase_if(used_home_, [node](const auto& used) { return used.second == node; });
  }
  void tick();
  void clear();

  // The addresses of types are stable.
  [[nodiscard]] std::deque<Type>& types() { return types_; }
  Type* find_type(std::string_view name);
  Type& add_type(const std::string& name, std::uint32_t shard_count);
  void count_anew(Type& type, std::uint32_t shard_count);

  [[nodiscard]] bool full() const;
  // The messages that were accepted before a flush. They move from the lobby through the shards'
  // queues to the sessions, so it follows them in that order.
  struct FlushPoint {
    std::uint64_t put_backs = 0;
    std::optional<std::uint64_t> last_held;
    std::optional<ClientSessions::Position> position;
  };
  // Whether nodes have read them all. Call it with the same point until they have.
  [[nodiscard]] bool flushed(FlushPoint& point);
  [[nodiscard]] std::uint64_t pending_tells() const;

 private:
  Errc submit_anywhere(wire::Message& message, std::uint64_t slot, Time deadline);
  bool open_way(core::Route& route);
  Errc forward(Shard& shard, wire::Message& message, std::uint64_t slot);
  NodeKey entry_node(SplitRoute& split, std::string_view id);
  Errc send_through(NodeKey node, wire::Message& message, std::uint64_t slot);
  Errc hold(HeldMessages& queue, const wire::Message& message, std::uint64_t slot, Time deadline);
  std::optional<wire::Message> resume(const Held& held);
  void expire(HeldMessages& queue);
  [[nodiscard]] bool holds(std::uint64_t up_to) const;

  ClientSessions& sessions_;
  CallOutcomes& outcomes_;
  const Time& now_;
  bool smart_;
  std::size_t held_total_ = 0;  // in lobby_ and types_
  std::size_t held_bytes_ = 0;
  std::uint64_t held_serial_ = 0, put_backs_ = 0;
  std::deque<Type> types_;
  Type* last_type_ = nullptr;
  HeldMessages lobby_;                                     // until any session is ready
  std::map<std::string, NodeKey, std::less<>> used_home_;  // types sent through a node unrouted
  Time closing_until_{};  // a node that is closing a session is about to be replaced
};

}  // namespace shardbus::client
