#include "client/client_router.hpp"

#include "base/delay.hpp"
#include "base/hash.hpp"
#include "base/short_text.hpp"

namespace shardbus::client {

namespace {

constexpr std::size_t kHeldMax = 65536;
constexpr std::size_t kHeldBytesMax = std::size_t{64} << 20;

}  // namespace

ClientRouter::Type& ClientRouter::add_type(const std::string& name, std::uint32_t shard_count) {
  Type& type = types_.emplace_back();
  type.name = name;
  type.shards.resize(shard_count);
  if (const auto used = used_home_.extract(name)) {
    for (Shard& shard : type.shards) shard.route.start_via(used.mapped());
  }
  return type;
}

ClientRouter::Type* ClientRouter::find_type(std::string_view name) {
  if (last_type_ != nullptr && same_text(last_type_->name, name)) return last_type_;
  const auto found = std::find_if(types_.begin(), types_.end(),
                                  [name](const Type& type) { return type.name == name; });
  if (found == types_.end()) return nullptr;
  last_type_ = &*found;
  return last_type_;
}

// Another cluster has another number of shards. What went out since it answered took one way.
void ClientRouter::count_anew(Type& type, std::uint32_t shard_count) {
  ++put_backs_;
  for (Shard& shard : type.shards) lobby_.splice(lobby_.end(), shard.held);
  type.shards = std::vector<Shard>(shard_count);
  for (Shard& shard : type.shards) shard.route.start_via(sessions_.any());
}

[[gnu::flatten]] Errc ClientRouter::submit(wire::Message& message, std::uint64_t slot,
                                           Time deadline) {
  Type* type = smart_ ? find_type(message.type) : nullptr;
  if (type == nullptr) return submit_anywhere(message, slot, deadline);
  const auto count = static_cast<std::uint32_t>(type->shards.size());
  Shard& shard = type->shards[shard_of(message.id, count).value];
  if (shard.split != nullptr) [[unlikely]] {
    const NodeKey via = shard.held.empty() ? entry_node(*shard.split, message.id) : kNoNode;
    return via == kNoNode ? hold(shard.held, message, slot, deadline)
                          : send_through(via, message, slot);
  }
  if (!shard.held.empty() || !open_way(shard.route)) {
    return hold(shard.held, message, slot, deadline);
  }
  return forward(shard, message, slot);
}

// Whether the next message may go now. What has no owner, or one that cannot be reached from here,
// goes through the node greeted first. Invariant: a way that was used has a session, for the loss
// of the session ends the way.
bool ClientRouter::open_way(core::Route& route) {
  // A node that has said goodbye soon passes nothing on. Messages wait for its session to end.
  const bool direct = route.stamp().known();
  if (route.may_send() && (direct ? sessions_.ready(route.via()) : sessions_.stays(route.via())))
    return true;
  if (route.fence_id() != 0 || route.used()) return false;
  const NodeKey home = sessions_.any();
  if (home == kNoNode) return false;
  route.start_via(home);
  return true;
}

Errc ClientRouter::forward(Shard& shard, wire::Message& message, std::uint64_t slot) {
  const NodeKey via = shard.route.via();
  shard.route.sent();
  message.generation = shard.route.stamp();
  if (slot != 0) outcomes_.sent_to(slot, via);
  return sessions_.send(via, message);
}

// None: the message has to wait.
[[gnu::noinline]] NodeKey ClientRouter::entry_node(SplitRoute& split, std::string_view id) {
  if (!split.awaited().empty() || split.ended()) return kNoNode;
  SplitRoute::Lane& lane = split.lane_of(id);
  if (lane.via == kNoNode) lane.via = sessions_.stays(lane.owner) ? lane.owner : sessions_.any();
  return sessions_.stays(lane.via) ? lane.via : kNoNode;
}

[[gnu::noinline]] Errc ClientRouter::send_through(NodeKey node, wire::Message& message,
                                                  std::uint64_t slot) {
  message.generation = {};  // one that was put back may have one
  if (slot != 0) outcomes_.sent_to(slot, node);
  return sessions_.send(node, message);
}

// A type whose shards we do not know, or a simple client: any node finds the way.
[[gnu::noinline]] Errc ClientRouter::submit_anywhere(wire::Message& message, std::uint64_t slot,
                                                     Time deadline) {
  if (message.type == kDelayType && slot != 0) [[unlikely]] {
    outcomes_.asks().wait_until(slot, deadline);
    return Errc::ok;
  }
  const NodeKey home = sessions_.any();
  if (home == kNoNode || !lobby_.empty()) return hold(lobby_, message, slot, deadline);
  if (slot != 0) outcomes_.sent_to(slot, home);
  if (smart_ && !message.type.starts_with('$')) {
    used_home_[std::string(message.type)] = home;
  }
  return sessions_.send(home, message);
}

[[gnu::noinline]] Errc ClientRouter::hold(HeldMessages& queue, const wire::Message& message,
                                          std::uint64_t slot, Time deadline) {
  const bool full = held_total_ >= kHeldMax || held_bytes_ >= kHeldBytesMax;
  if (full && !sessions_.accepted()) return Errc::overloaded;
  if (!sessions_.accepted() && !sessions_.lockout().empty()) return Errc::not_authorised;
  if (slot != 0) outcomes_.asks().wait_until(slot, deadline);
  Held held{{}, slot, deadline};
  wire::encode(held.envelope, message);
  held.room = ByteLease(held_bytes_, held.envelope.size());
  held.serial = ++held_serial_;
  queue.push_back(std::move(held));
  ++held_total_;
  return Errc::ok;
}

// The message with the time that it has left. Nothing for an ask that has ended, or is about to.
std::optional<wire::Message> ClientRouter::resume(const Held& held) {
  std::string_view rest = held.envelope;
  wire::Envelope envelope;
  if (wire::next_envelope(rest, envelope) != Errc::ok) return std::nullopt;
  if (held.slot == 0) return envelope.message;
  const auto left = std::chrono::ceil<milliseconds>(held.deadline - sessions_.recent());
  if (outcomes_.asks().find(held.slot) == nullptr || left.count() <= 0) return std::nullopt;
  envelope.message.time_left_ms = static_cast<std::uint32_t>(left.count());
  outcomes_.wait_for_node(held.slot);
  return envelope.message;
}

void ClientRouter::release(Type& type, std::uint32_t index) {
  Shard& shard = type.shards[index];
  while (!shard.held.empty()) {
    NodeKey entry;
    if (shard.split != nullptr) {
      entry = entry_node(*shard.split, wire::own_envelope(shard.held.front().envelope).message.id);
      if (entry == kNoNode) return;
    } else if (!open_way(shard.route)) {
      return;
    }
    const Held held = std::move(shard.held.front());
    shard.held.pop_front();
    --held_total_;
    std::optional<wire::Message> message = resume(held);
    if (!message) continue;
    const Errc outcome = accept([&] {
      return entry == kNoNode ? forward(shard, *message, held.slot)
                              : send_through(entry, *message, held.slot);
    });
    if (outcome != Errc::ok) outcomes_.refuse(held.slot, outcome, type.name);
  }
}

void ClientRouter::send_lobby() {
  HeldMessages waiting = std::exchange(lobby_, {});
  held_total_ -= waiting.size();
  for (const Held& held : waiting) {
    std::optional<wire::Message> message = resume(held);
    if (!message) continue;
    const Errc outcome = accept([&] { return submit(*message, held.slot, held.deadline); });
    if (outcome != Errc::ok) outcomes_.refuse(held.slot, outcome, message->type);
  }
}

// What no node has got stays, ahead of what waits already.
void ClientRouter::put_back(const std::vector<std::string>& unsent) {
  if (!unsent.empty()) ++put_backs_;
  for (auto item = unsent.rbegin(); item != unsent.rend(); ++item) {
    std::string_view rest = *item;
    wire::Envelope envelope;
    if (wire::next_envelope(rest, envelope) != Errc::ok) continue;
    // A fence is not needed any more: the loss of its way opens the route.
    if (envelope.kind != wire::Kind::tell && envelope.kind != wire::Kind::ask) continue;
    Held held{*item, slot_of(envelope.message.correlation.opaque),
              sessions_.recent() + kTellPatience};
    if (held.slot != 0) {
      CallOutcomes::Asks::Ask* ask = outcomes_.asks().find(held.slot);
      if (ask == nullptr) continue;
      ask->target = kNoNode;
      held.deadline = ask->deadline;
      outcomes_.asks().wait_until(held.slot, ask->deadline);
    }
    Type* type = smart_ ? find_type(envelope.message.type) : nullptr;
    const auto count = static_cast<std::uint32_t>(type == nullptr ? 1 : type->shards.size());
    const ShardId shard = shard_of(envelope.message.id, count);
    auto& queue = type == nullptr ? lobby_ : type->shards[shard.value].held;
    held.room = ByteLease(held_bytes_, held.envelope.size());
    queue.push_front(std::move(held));
    ++held_total_;
  }
}

// Messages without a route now take another node, and must not overtake those that have not left.
void ClientRouter::on_session_leaving() {
  if (sessions_.any() == kNoNode) return;
  const std::vector<std::string> unsent =
      sessions_.take_from_leavers([this](const wire::Message& message) {
        return !smart_ || find_type(message.type) == nullptr;
      });
  if (unsent.empty()) return;
  put_back(unsent);
  send_lobby();
}

// Tells that were accepted keep waiting, as the key may be admitted in time.
void ClientRouter::on_locked_out() {
  std::vector<std::uint64_t> slots;
  const auto collect = [&slots](const HeldMessages& queue) {
    for (const Held& held : queue) {
      if (held.slot != 0) slots.push_back(held.slot);
    }
  };
  if (held_total_ == 0) return;
  collect(lobby_);
  for (const Type& type : types_) {
    for (const Shard& shard : type.shards) collect(shard.held);
  }
  for (const std::uint64_t slot : slots) outcomes_.refuse(slot, Errc::not_authorised, {});
}

bool ClientRouter::full() const {
  return held_total_ >= kHeldMax || held_bytes_ >= kHeldBytesMax || sessions_.full();
}

bool ClientRouter::holds(std::uint64_t up_to) const {
  const auto early = [up_to](const Shard& shard) {
    return !shard.held.empty() && shard.held.front().serial <= up_to;
  };
  return held_total_ > 0 && std::ranges::any_of(types_, [&](const Type& type) {
           return std::ranges::any_of(type.shards, early);
         });
}

bool ClientRouter::flushed(FlushPoint& point) {
  if (point.put_backs != put_backs_) point = {put_backs_, {}, {}};
  if (!point.last_held.has_value()) {
    if (!lobby_.empty()) return false;
    point.last_held = held_serial_;
  }
  if (!point.position.has_value()) {
    if (holds(*point.last_held)) return false;
    point.position = sessions_.position();
  }
  return sessions_.confirm(*point.position);
}

std::uint64_t ClientRouter::pending_tells() const {
  std::uint64_t tells = sessions_.pending_tells();
  const auto count = [&tells](const HeldMessages& queue) {
    for (const Held& held : queue) tells += held.slot == 0 ? 1 : 0;
  };
  count(lobby_);
  for (const Type& type : types_) {
    for (const Shard& shard : type.shards) count(shard.held);
  }
  return tells;
}

void ClientRouter::tick() {
  if (sessions_.any_closing()) closing_until_ = now_;
  if (held_total_ == 0 || now_ - closing_until_ < kTellPatience) return;
  expire(lobby_);
  for (Type& type : types_) {
    for (Shard& shard : type.shards) {
      if (shard.held.empty()) continue;
      // A fence waits behind all earlier messages, which backpressure may hold for any time.
      const bool fenced = shard.split != nullptr
                              ? !shard.split->awaited().empty()
                              : shard.route.fence_id() != 0 && sessions_.ready(shard.route.via());
      if (fenced) shard.fenced_until = now_;
      if (now_ - shard.fenced_until >= kTellPatience) expire(shard.held);
    }
  }
}

// Asks have ended by their own deadline.
void ClientRouter::expire(HeldMessages& queue) {
  std::uint64_t tells = 0;
  std::string type;
  while (!queue.empty() && queue.front().deadline <= now_) {
    const Held held = std::move(queue.front());
    queue.pop_front();
    --held_total_;
    if (held.slot == 0 && tells++ == 0) type = wire::own_envelope(held.envelope).message.type;
  }
  if (tells > 0) outcomes_.report_tell(Errc::expired, type, tells);
}

void ClientRouter::clear() {
  lobby_.clear();
  for (Type& type : types_) {
    for (Shard& shard : type.shards) shard.held.clear();
  }
  held_total_ = 0;
}

}  // namespace shardbus::client
