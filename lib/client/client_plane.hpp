// A client's routing: which node each message goes to, and the asks that wait for answers.
//
// Smart: learns the allocation table and sends to owners; a change of owner is fenced like a
// node's (PROTOCOL.md "Smart clients"). Simple: everything through one node. Pure of threads,
// clocks and sockets; a pass is `begin(now)`, events, `end()`.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hash.hpp"
#include "base/raised.hpp"
#include "client/callbacks.hpp"
#include "client/client_sessions.hpp"
#include "client/split_route.hpp"
#include "core/delivery/pending_asks.hpp"
#include "core/delivery/route.hpp"
#include "shardbus/message.hpp"

namespace shardbus::client {

struct PlaneSettings {
  std::vector<std::string> addresses;
  std::string cluster;
  bool smart = true;
  std::uint32_t pending_asks = 1U << 20;
  std::uint64_t seed = 1;
};

class ClientPlane final : private SessionEvents {
 public:
  ClientPlane(PlaneSettings settings, ClientPort& port);

  void begin(Time now);
  void end();
  [[nodiscard]] Time next_deadline();

  Errc tell(const Outgoing& message);
  // Of a caller that has gone on: full queues take it all the same, and what else is wrong with it
  // is counted and logged. False: one was full.
  bool take_tell(const Outgoing& message);
  // Whether one is.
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
  // Returns its slot, for `cancel`.
  std::uint64_t ask(const Outgoing& message, milliseconds timeout, ReplyCallback&& done);
  void cancel(std::uint64_t slot, std::string_view type, std::string_view id);
  // Says goodbye, ends every pending ask in `stopped`, and refuses all later calls with it.
  void stop(std::string_view text);
  // Counts and logs a tell that was refused after its caller had gone on.
  void report_tell(Errc outcome, std::string_view type, std::uint64_t tells = 1);
  // Usable: some session is ready and, if smart, the table has been learned.
  [[nodiscard]] bool usable() const;
  [[nodiscard]] std::uint64_t tells_dropped() const { return tells_dropped_; }
  // Tells that nodes have refused by their access rules, and the last reason.
  struct Denials {
    std::uint64_t tells = 0;
    std::string why{};
  };
  [[nodiscard]] const Denials& denials() const { return denials_; }
  // The text beside the code of a message that was refused here.
  [[nodiscard]] std::string_view reason_of(Errc code, std::string_view type) const;
  [[nodiscard]] ClientSessions& sessions() { return sessions_; }

 private:
  struct Origin {
    ReplyCallback callback;
  };
  using Asks = core::PendingAsks<Origin>;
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
    bool fenced = false;  // noted in fenced_
    Time fenced_until{};  // the last time that a live session carried its fence
    std::uint64_t repeated_fence = 0;
  };
  struct Type {
    std::string name;
    std::vector<Shard> shards;
  };

  void on_session_ready(NodeKey node) override;
  void on_session_broken(NodeKey node, const std::vector<std::string>& unsent) override;
  void on_session_leaving() override;
  void on_locked_out() override;
  void on_tells_unconfirmed(std::uint64_t tells) override;
  void on_envelope(NodeKey node, const wire::Envelope& envelope) override;

  Type* find_type(std::string_view name);
  // Sends what the client has accepted before, so that no full queue refuses it.
  template <class Send>
  Errc accept(Send send) {
    const Raised accepted(sessions_.accepted());
    sessions_.hurry();
    return send();
  }
  Errc submit(wire::Message& message, std::uint64_t slot, Time deadline);
  void sent_to(std::uint64_t slot, NodeKey node);
  void wait_for_node(std::uint64_t slot);
  Errc submit_anywhere(wire::Message& message, std::uint64_t slot, Time deadline);
  bool open_way(core::Route& route);
  Errc forward(Shard& shard, wire::Message& message, std::uint64_t slot);
  NodeKey entry_node(SplitRoute& split, std::string_view id);
  Errc send_through(NodeKey node, wire::Message& message, std::uint64_t slot);
  Errc hold(HeldMessages& queue, const wire::Message& message, std::uint64_t slot, Time deadline);
  void refuse(std::uint64_t slot, Errc code, std::string_view type);
  void put_back(const std::vector<std::string>& unsent);
  void learn(Type& type, std::uint32_t index, const TableEntry& entry,
             const wire::ClientTable& table);
  void forget_owners();
  void count_anew(Type& type, std::uint32_t shard_count);
  void on_table(const wire::ClientTable& table, bool has_maps);
  void learn_map(Type& type, const TypeTable& rows);
  void settle_split(Type& type, std::uint32_t index);
  void on_fence_answer(NodeKey via, const wire::FenceOk& answer);
  void on_moved(const wire::Moved& moved);
  void on_reply(const wire::Envelope& envelope);
  void act(Type& type, std::uint32_t shard, core::Route::Step step);
  void release(Type& type, std::uint32_t shard);
  void send_fence(Type& type, std::uint32_t shard);
  void check_fences();
  [[nodiscard]] bool knows_ways() const { return has_table_ || !settings_.smart; }
  void send_lobby();
  void tick();
  void expire(HeldMessages& queue);
  [[nodiscard]] bool holds(std::uint64_t up_to) const;
  void fail_target(NodeKey node, Errc code, std::string_view text);

  PlaneSettings settings_;
  Random random_;
  ClientPort& port_;
  ClientSessions sessions_;
  Time now_{};
  Asks asks_;
  std::size_t held_total_ = 0;  // in lobby_ and types_
  std::size_t held_bytes_ = 0;
  std::uint64_t held_serial_ = 0, put_backs_ = 0;
  std::deque<Type> types_;
  Type* last_type_ = nullptr;
  wire::ClientTable table_;
  bool has_table_ = false;
  bool anew_ = false;   // no session has lasted since the last table: the next one may be older
  HeldMessages lobby_;  // until any session is ready
  std::map<std::string, NodeKey, std::less<>> used_home_;  // types sent through a node unrouted
  std::vector<std::pair<Type*, std::uint32_t>> fenced_;    // shards with an open fence
  Time next_fence_check_ = kNever;
  std::uint64_t split_fences_ = std::uint64_t{1} << 40;  // the last id; above those of any Route
  std::uint64_t tells_dropped_ = 0;
  Denials denials_;
  bool stopped_ = false;
  Callbacks callbacks_;
  Time next_tick_{};
};

}  // namespace shardbus::client
