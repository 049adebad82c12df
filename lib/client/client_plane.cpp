#include "client/client_plane.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/delay.hpp"
#include "base/short_text.hpp"
#include "client/table_rules.hpp"
#include "core/delivery/refusals.hpp"
#include "wire/big_endian.hpp"
#include "wire/error_codec.hpp"
#include "wire/limits.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::client {
namespace {

constexpr std::size_t kHeldMax = 65536;
constexpr std::size_t kHeldBytesMax = std::size_t{64} << 20;
// Callbacks that a pass may add to itself: those that ask again at once, whatever they hear, leave
// room for the answers that they wait for.
constexpr std::size_t kPassBudget = 4096;
constexpr Duration kTick = std::chrono::milliseconds(5);
constexpr Duration kFenceRetry = std::chrono::seconds(1);
// The node that has an ask knows better than this client whether it was begun, and says so at the
// same deadline.
constexpr Duration kGrace = std::chrono::milliseconds(100);
constexpr std::string_view kStopped = "the client stopped";
constexpr Duration kTellPatience = std::chrono::seconds(5);  // a tell has no deadline of its own

// A slot number as the correlation that comes back: one msgpack uint 64.
struct SlotText {
  std::array<char, 9> bytes{};
  explicit SlotText(std::uint64_t slot) {
    bytes[0] = '\xcf';
    wire::store_big_endian(&bytes[1], slot, 8);
  }
  [[nodiscard]] std::string_view view() const { return {bytes.data(), bytes.size()}; }
};

std::uint64_t slot_of(std::string_view opaque) {
  if (opaque.size() != 9 || opaque[0] != '\xcf') return 0;
  return wire::load_big_endian(&opaque[1], 8);
}

}  // namespace

ClientPlane::ClientPlane(PlaneSettings settings, ClientPort& port)
    : settings_(std::move(settings)),
      random_(settings_.seed),
      port_(port),
      sessions_({settings_.cluster, (random_.next() & kMaxWireInteger) | 1U, settings_.smart}, port,
                *this),
      asks_(settings_.pending_asks),
      callbacks_(port) {}

void ClientPlane::begin(Time now) {
  now_ = now;
  sessions_.begin(now);
}

void ClientPlane::end() {
  callbacks_.run_deferred(kPassBudget);
  if (now_ >= next_tick_) {
    next_tick_ = now_ + kTick;
    tick();
    sessions_.tick();
    callbacks_.run_deferred(kPassBudget);
  }
  sessions_.flush();
}

Time ClientPlane::next_deadline() {
  if (callbacks_.has_deferred()) return now_;
  const Time next =
      std::min({asks_.next_deadline(now_), sessions_.next_deadline(), next_fence_check_});
  return std::min(sessions_.next_flush(), next == kNever ? kNever : std::max(next, next_tick_));
}

bool ClientPlane::usable() const {
  return sessions_.any() != kNoNode && knows_ways();
}

ClientPlane::Type* ClientPlane::find_type(std::string_view name) {
  if (last_type_ != nullptr && same_text(last_type_->name, name)) return last_type_;
  const auto found = std::find_if(types_.begin(), types_.end(),
                                  [name](const Type& type) { return type.name == name; });
  if (found == types_.end()) return nullptr;
  last_type_ = &*found;
  return last_type_;
}

// --- out ---

Errc ClientPlane::tell(const Outgoing& out) {
  if (stopped_) return Errc::stopped;
  if (!callbacks_.running()) sessions_.hurry();
  wire::Message message = wire::message_of(out, wire::Kind::tell, wire::kFlagGreeted);
  return submit(message, 0, now_ + kTellPatience);
}

bool ClientPlane::take_tell(const Outgoing& message) {
  Errc outcome = tell(message);
  const bool room = outcome != Errc::overloaded;
  if (!room || outcome == Errc::not_authorised) outcome = accept([&] { return tell(message); });
  report_tell(outcome, message.type);
  return room;
}

bool ClientPlane::full() const {
  return held_total_ >= kHeldMax || held_bytes_ >= kHeldBytesMax || sessions_.full();
}

bool ClientPlane::holds(std::uint64_t up_to) const {
  const auto early = [up_to](const Shard& shard) {
    return !shard.held.empty() && shard.held.front().serial <= up_to;
  };
  return held_total_ > 0 && std::ranges::any_of(types_, [&](const Type& type) {
           return std::ranges::any_of(type.shards, early);
         });
}

bool ClientPlane::flushed(FlushPoint& point) {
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

std::uint64_t ClientPlane::pending_tells() const {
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

std::uint64_t ClientPlane::ask(const Outgoing& out, milliseconds timeout, ReplyCallback&& done) {
  if (stopped_ || asks_.full()) {
    callbacks_.run(std::move(done), stopped_ ? ReplyView{Errc::stopped, kStopped, {}}
                                             : ReplyView{Errc::overloaded, core::kAsksFull, {}});
    return 0;
  }
  if (!callbacks_.running()) sessions_.hurry();
  const Time deadline = now_ + timeout;
  const auto [slot, opened] = asks_.open(kNoNode, deadline, deadline + kGrace);
  opened.origin.callback = std::move(done);
  const SlotText correlation(slot);
  wire::Message message = wire::message_of(out, wire::Kind::ask, wire::kFlagGreeted,
                                           static_cast<std::uint32_t>(timeout.count()));
  message.correlation.opaque = correlation.view();
  const Errc outcome = submit(message, slot, deadline);
  if (outcome != Errc::ok) refuse(slot, outcome, out.type);
  return slot;
}

void ClientPlane::cancel(std::uint64_t slot, std::string_view type, std::string_view id) {
  auto ask = asks_.close(slot);
  if (!ask) return;
  sessions_.withdraw(ask->target, {{SlotText(slot).view(), kNoNode, 0}, type, id});
  callbacks_.run(std::move(ask->origin.callback), {Errc::cancelled, {}, {}});
}

// The one way out for what cannot be sent: an ask hears it, a tell is counted and logged.
void ClientPlane::refuse(std::uint64_t slot, Errc code, std::string_view type) {
  if (slot == 0) return report_tell(code, type);
  if (auto refused = asks_.close(slot)) {
    callbacks_.run(std::move(refused->origin.callback), {code, reason_of(code, type), {}});
  }
}

std::string_view ClientPlane::reason_of(Errc code, std::string_view type) const {
  return code == Errc::not_authorised ? sessions_.lockout() : core::reason_of(code, type);
}

// Tells that were accepted keep waiting, as the key may be admitted in time.
void ClientPlane::on_locked_out() {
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
  for (const std::uint64_t slot : slots) refuse(slot, Errc::not_authorised, {});
}

void ClientPlane::report_tell(Errc outcome, std::string_view type, std::uint64_t tells) {
  if (outcome == Errc::ok) return;
  tells_dropped_ += tells;
  port_.log(LogLevel::warn, "delivery.tell_dropped",
            "reason=" + std::string(error_info(outcome).name) + " type=" + std::string(type) +
                " number=" + std::to_string(tells) +
                " dropped_in_all=" + std::to_string(tells_dropped_));
}

Errc ClientPlane::submit(wire::Message& message, std::uint64_t slot, Time deadline) {
  Type* type = settings_.smart ? find_type(message.type) : nullptr;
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
bool ClientPlane::open_way(core::Route& route) {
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

Errc ClientPlane::forward(Shard& shard, wire::Message& message, std::uint64_t slot) {
  const NodeKey via = shard.route.via();
  shard.route.sent();
  message.generation = shard.route.stamp();
  if (slot != 0) sent_to(slot, via);
  return sessions_.send(via, message);
}

// None: the message has to wait.
NodeKey ClientPlane::entry_node(SplitRoute& split, std::string_view id) {
  if (!split.awaited().empty() || split.ended()) return kNoNode;
  SplitRoute::Lane& lane = split.lane_of(id);
  if (lane.via == kNoNode) lane.via = sessions_.stays(lane.owner) ? lane.owner : sessions_.any();
  return sessions_.stays(lane.via) ? lane.via : kNoNode;
}

Errc ClientPlane::send_through(NodeKey node, wire::Message& message, std::uint64_t slot) {
  message.generation = {};  // one that was put back may have one
  if (slot != 0) sent_to(slot, node);
  return sessions_.send(node, message);
}

void ClientPlane::sent_to(std::uint64_t slot, NodeKey node) {
  if (Asks::Ask* ask = asks_.find(slot)) ask->target = node;
}

// What was held goes out: from here on the node that gets it keeps the deadline.
void ClientPlane::wait_for_node(std::uint64_t slot) {
  if (const Asks::Ask* ask = asks_.find(slot)) asks_.wait_until(slot, ask->deadline + kGrace);
}

// A type whose shards we do not know, or a simple client: any node finds the way.
Errc ClientPlane::submit_anywhere(wire::Message& message, std::uint64_t slot, Time deadline) {
  if (message.type == kDelayType && slot != 0) [[unlikely]] {
    asks_.wait_until(slot, deadline);
    return Errc::ok;
  }
  const NodeKey home = sessions_.any();
  if (home == kNoNode || !lobby_.empty()) return hold(lobby_, message, slot, deadline);
  if (slot != 0) sent_to(slot, home);
  if (settings_.smart && !message.type.starts_with('$')) {
    used_home_[std::string(message.type)] = home;
  }
  return sessions_.send(home, message);
}

Errc ClientPlane::hold(HeldMessages& queue, const wire::Message& message, std::uint64_t slot,
                       Time deadline) {
  const bool full = held_total_ >= kHeldMax || held_bytes_ >= kHeldBytesMax;
  if (full && !sessions_.accepted()) return Errc::overloaded;
  if (!sessions_.accepted() && !sessions_.lockout().empty()) return Errc::not_authorised;
  if (slot != 0) asks_.wait_until(slot, deadline);
  Held held{{}, slot, deadline};
  wire::encode(held.envelope, message);
  held.room = ByteLease(held_bytes_, held.envelope.size());
  held.serial = ++held_serial_;
  queue.push_back(std::move(held));
  ++held_total_;
  return Errc::ok;
}

void ClientPlane::release(Type& type, std::uint32_t index) {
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
    if (held.slot != 0 && asks_.find(held.slot) == nullptr) continue;  // ended meanwhile
    std::string_view rest = held.envelope;
    wire::Envelope envelope;
    if (wire::next_envelope(rest, envelope) != Errc::ok) continue;
    wait_for_node(held.slot);
    const Errc outcome = accept([&] {
      return entry == kNoNode ? forward(shard, envelope.message, held.slot)
                              : send_through(entry, envelope.message, held.slot);
    });
    if (outcome != Errc::ok) refuse(held.slot, outcome, type.name);
  }
}

void ClientPlane::send_lobby() {
  HeldMessages waiting = std::exchange(lobby_, {});
  held_total_ -= waiting.size();
  for (const Held& held : waiting) {
    if (held.slot != 0 && asks_.find(held.slot) == nullptr) continue;
    std::string_view rest = held.envelope;
    wire::Envelope envelope;
    if (wire::next_envelope(rest, envelope) != Errc::ok) continue;
    wait_for_node(held.slot);
    const Errc outcome = accept([&] { return submit(envelope.message, held.slot, held.deadline); });
    if (outcome != Errc::ok) refuse(held.slot, outcome, envelope.message.type);
  }
}

// What no node has got stays, ahead of what waits already.
void ClientPlane::put_back(const std::vector<std::string>& unsent) {
  if (!unsent.empty()) ++put_backs_;
  for (auto item = unsent.rbegin(); item != unsent.rend(); ++item) {
    std::string_view rest = *item;
    wire::Envelope envelope;
    if (wire::next_envelope(rest, envelope) != Errc::ok) continue;
    // A fence is not needed any more: the loss of its way opens the route.
    if (envelope.kind != wire::Kind::tell && envelope.kind != wire::Kind::ask) continue;
    Held held{*item, slot_of(envelope.message.correlation.opaque), now_ + kTellPatience};
    if (held.slot != 0) {
      Asks::Ask* ask = asks_.find(held.slot);
      if (ask == nullptr) continue;
      ask->target = kNoNode;
      held.deadline = ask->deadline;
      asks_.wait_until(held.slot, ask->deadline);
    }
    Type* type = settings_.smart ? find_type(envelope.message.type) : nullptr;
    const auto count = static_cast<std::uint32_t>(type == nullptr ? 1 : type->shards.size());
    const ShardId shard = shard_of(envelope.message.id, count);
    auto& queue = type == nullptr ? lobby_ : type->shards[shard.value].held;
    held.room = ByteLease(held_bytes_, held.envelope.size());
    queue.push_front(std::move(held));
    ++held_total_;
  }
}

// --- routes ---

void ClientPlane::act(Type& type, std::uint32_t shard, core::Route::Step step) {
  if (step.send_fence) send_fence(type, shard);
  if (step.release) release(type, shard);
}

void ClientPlane::send_fence(Type& type, std::uint32_t index) {
  const core::Route& route = type.shards[index].route;
  if (!std::exchange(type.shards[index].fenced, true)) {
    fenced_.emplace_back(&type, index);
    next_fence_check_ = std::min(next_fence_check_, now_ + kFenceRetry);
  }
  wire::Fence fence;
  fence.shard = {type.name, ShardId{index}};
  if (const SplitRoute* const split = type.shards[index].split.get()) {
    fence.id = split->fence_id();
    for (const NodeKey node : split->awaited()) (void)sessions_.send(node, fence);
    return;
  }
  fence.id = route.fence_id();
  fence.generation = route.generation();
  fence.target = route.owner();
  // The way has a session, or had one whose loss opens the route; a full one is tried again.
  (void)sessions_.send(route.via(), fence);
}

// A fence, or its answer, may have been lost between nodes.
void ClientPlane::check_fences() {
  if (now_ < next_fence_check_) return;
  next_fence_check_ = kNever;
  for (const auto& [type, index] : std::exchange(fenced_, {})) {
    Shard& shard = type->shards[index];
    shard.fenced = false;
    if (shard.split != nullptr && !shard.split->awaited().empty()) send_fence(*type, index);
    core::Route& route = shard.route;
    if (route.fence_id() == 0) continue;
    // A new coordinator's table has had time to arrive once the fence was repeated in vain.
    const bool overdue = std::exchange(shard.repeated_fence, route.fence_id()) == route.fence_id();
    const auto listed = overdue && !sessions_.ready(route.owner())
                            ? replacement_of_foreign(table_, {type->name, ShardId{index}},
                                                     {route.owner(), route.generation()})
                            : std::nullopt;
    if (listed) route.forget_owner();
    act(*type, index, listed ? route.on_entry(*listed) : core::Route::Step{.send_fence = true});
  }
}

// A next owner answers fences before the shard is its own. If it dies, and with it the coordinator
// that knew of the move, the old owner goes on under its older generation (PROTOCOL.md section 8).
void ClientPlane::learn(Type& type, std::uint32_t index, const TableEntry& entry,
                        const wire::ClientTable& table) {
  core::Route& route = type.shards[index].route;
  const Term rebuilt = table.table.version.term;
  const NodeKey owner = route.owner();
  // After a split brain, the side that is gone may have used the same term as the one that remains.
  const Generation known = route.generation();
  const bool other_side = known.term == rebuilt && known.claimant != table.table.version.claimant;
  if (entry.generation < known && (known.term < rebuilt || other_side)) {
    const bool carries = route.via() == owner && sessions_.ready(owner);  // its end tells enough
    if (!lists_node(table, owner) && !carries) {
      act(type, index, route.on_dead(owner));
      if (other_side) route.forget_owner();
    }
  }
  act(type, index, route.on_entry(entry, rebuilt));
}

// A cluster that was founded anew counts from the beginning.
void ClientPlane::forget_owners() {
  for (Type& type : types_) {
    for (Shard& shard : type.shards) shard.route.forget_owner();
  }
}

// Another cluster has another number of shards. What went out since it answered took one way.
void ClientPlane::count_anew(Type& type, std::uint32_t shard_count) {
  ++put_backs_;
  for (Shard& shard : type.shards) lobby_.splice(lobby_.end(), shard.held);
  std::erase_if(fenced_, [&type](const auto& fenced) { return fenced.first == &type; });
  type.shards = std::vector<Shard>(shard_count);
  for (Shard& shard : type.shards) shard.route.start_via(sessions_.any());
}

// What an ordinary route has under way becomes the split route's to fence.
void ClientPlane::learn_map(Type& type, const TypeTable& rows) {
  for (const Cut& cut : rows.map.cuts) {
    Shard& shard = type.shards[cut.root.value];
    if (shard.split != nullptr) continue;
    const NodeKey via = shard.route.via();
    const bool used = shard.route.used() && sessions_.ready(via);
    shard.split = std::make_unique<SplitRoute>(cut.root, used ? via : kNoNode);
    (void)shard.route.on_way_lost(via);
  }
  for (const Shard& shard : type.shards) {
    if (shard.split != nullptr) shard.split->on_map(rows);
  }
}

// Follows every input of a split route.
void ClientPlane::settle_split(Type& type, std::uint32_t index) {
  std::unique_ptr<SplitRoute>& split = type.shards[index].split;
  if (split == nullptr) return;
  split->prefer_owners([this](NodeKey node) { return sessions_.stays(node); });
  if (split->needs_fence()) {
    split->open_fence(++split_fences_);
    send_fence(type, index);
  }
  if (split->ended()) split.reset();
  release(type, index);
}

void ClientPlane::on_fence_answer(NodeKey via, const wire::FenceOk& answer) {
  Type* const type = find_type(answer.shard.type);
  const std::uint32_t index = answer.shard.shard.value;
  if (type == nullptr || index >= type->shards.size()) return;
  Shard& shard = type->shards[index];
  if (shard.split != nullptr) {
    shard.split->on_fence_answer(via, answer.id);
    return settle_split(*type, index);
  }
  act(*type, index,
      answer.lost ? shard.route.on_path_lost(answer.id)
                  : shard.route.on_fence_ok(answer.id, answer.node, answer.generation,
                                            sessions_.ready(answer.node)));
}

void ClientPlane::on_table(const wire::ClientTable& table, bool has_maps) {
  const bool older = has_table_ && table.table.version < table_.table.version;
  if (older && !anew_ && !of_new_cluster(table, table_.table.version)) return;
  if (older) forget_owners();
  anew_ = false;
  table_ = table;
  const bool first = !std::exchange(has_table_, true);
  std::vector<std::string> wanted = settings_.addresses;
  for (const NodeInfo& node : table.nodes) {
    wanted.push_back(node.front);
    sessions_.open(node.front);
  }
  sessions_.keep_only(wanted);
  sessions_.doubt_all_but(table.nodes);
  for (const TypeTable& rows : table.table.types) {
    Type* type = find_type(rows.name);
    if (type == nullptr) {
      type = &types_.emplace_back();
      type->name = rows.name;
      type->shards.resize(rows.shard_count);
      const auto used = used_home_.find(rows.name);
      if (used != used_home_.end()) {
        for (Shard& shard : type->shards) shard.route.start_via(used->second);
        used_home_.erase(used);
      }
    } else if (type->shards.size() != rows.shard_count) {
      count_anew(*type, rows.shard_count);
    }
    const auto count = static_cast<std::uint32_t>(type->shards.size());
    if (has_maps) learn_map(*type, rows);
    for (std::uint32_t i = 0; i < count && i < rows.entries.size(); ++i) {
      if (const auto& split = type->shards[i].split) split->on_root_owner(rows.entries[i].owner);
      learn(*type, i, rows.entries[i], table);
      settle_split(*type, i);
    }
  }
  if (first || !lobby_.empty()) send_lobby();
}

void ClientPlane::on_moved(const wire::Moved& moved) {
  Type* type = find_type(moved.shard.type);
  if (type == nullptr || moved.shard.shard.value >= type->shards.size()) return;
  sessions_.open(moved.front);
  act(*type, moved.shard.shard.value,
      type->shards[moved.shard.shard.value].route.on_entry(moved.entry));
}

// --- events of sessions ---

// Messages without a route now take another node, and must not overtake those that have not left.
void ClientPlane::on_session_leaving() {
  if (sessions_.any() == kNoNode) return;
  const std::vector<std::string> unsent =
      sessions_.take_from_leavers([this](const wire::Message& message) {
        return !settings_.smart || find_type(message.type) == nullptr;
      });
  if (unsent.empty()) return;
  put_back(unsent);
  send_lobby();
}

void ClientPlane::on_session_ready(NodeKey node) {
  on_session_leaving();
  if (!settings_.smart) return send_lobby();
  for (Type& type : types_) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      Shard& shard = type.shards[i];
      act(type, i, shard.route.on_way_open(node));
      settle_split(type, i);
      if (!shard.held.empty()) release(type, i);
    }
  }
  if (knows_ways()) send_lobby();
}

void ClientPlane::on_session_broken(NodeKey node, const std::vector<std::string>& unsent) {
  put_back(unsent);
  std::erase_if(used_home_, [node](const auto& used) { return used.second == node; });
  fail_target(node, Errc::unknown_outcome, "the session with the owner's node broke");
  for (Type& type : types_) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      act(type, i, type.shards[i].route.on_way_lost(node));
      if (const auto& split = type.shards[i].split) split->on_way_lost(node);
      settle_split(type, i);
      if (!type.shards[i].held.empty()) release(type, i);
    }
  }
  anew_ = anew_ || !sessions_.any_ready();
  if (usable()) send_lobby();
}

void ClientPlane::on_tells_unconfirmed(std::uint64_t tells) {
  report_tell(Errc::unknown_outcome, "*", tells);
}

void ClientPlane::on_envelope(NodeKey node, const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::reply:
    case wire::Kind::error:
      return on_reply(envelope);
    case wire::Kind::table: {
      wire::ClientTable table;
      if (settings_.smart && wire::decode(envelope, table) == Errc::ok)
        on_table(table, sessions_.sends_maps(node));
      return;
    }
    case wire::Kind::moved: {
      wire::Moved moved;
      if (settings_.smart && wire::decode(envelope, moved) == Errc::ok) on_moved(moved);
      return;
    }
    case wire::Kind::fence_ok:
    case wire::Kind::path_lost: {
      wire::FenceOk answer;
      if (wire::decode(envelope, answer) == Errc::ok) on_fence_answer(node, answer);
      return;
    }
    default:
      return;
  }
}

void ClientPlane::on_reply(const wire::Envelope& envelope) {
  const wire::Reply& reply = envelope.reply;
  const std::uint64_t slot = slot_of(reply.correlation.opaque);
  Asks::Ask* const ask = asks_.find(slot);
  if (ask == nullptr) {
    if (!reply.correlation.none() || Errc{reply.code} != Errc::not_authorised) return;
    denials_ = {denials_.tells + 1, std::string(reply.text)};
    return port_.log(LogLevel::warn, "delivery.tell_dropped",
                     "reason=not_authorised text=" + denials_.why);
  }
  ReplyCallback callback = std::move(ask->origin.callback);
  asks_.drop(slot);
  if (reply.code == 0) return callbacks_.run(std::move(callback), {Errc::ok, {}, reply.payload});
  callbacks_.run(std::move(callback), ReplyView::of(wire::decode_error(envelope)));
}

// --- answers ---

void ClientPlane::fail_target(NodeKey node, Errc code, std::string_view text) {
  asks_.close_if([node](const Asks::Ask& ask) { return ask.target == node; },
                 [&](Asks::Ask&& ask) {
                   callbacks_.run(std::move(ask.origin.callback), {code, text, {}});
                 });
}

void ClientPlane::stop(std::string_view text) {
  stopped_ = true;
  put_back(sessions_.goodbye());
  const std::uint64_t tells = pending_tells();
  lobby_.clear();
  for (Type& type : types_) {
    for (Shard& shard : type.shards) shard.held.clear();
  }
  held_total_ = 0;
  if (tells > 0) report_tell(Errc::stopped, "*", tells);
  asks_.close_if([](const Asks::Ask&) { return true; },
                 [&](Asks::Ask&& ask) {
                   const bool sent = ask.target != kNoNode;
                   callbacks_.run(std::move(ask.origin.callback),
                                  {sent ? Errc::unknown_outcome : Errc::stopped, text, {}});
                 });
  callbacks_.run_deferred(SIZE_MAX);
}

void ClientPlane::tick() {
  asks_.expire(now_, [this](Asks::Ask&& ask) {
    const bool sent = ask.target != kNoNode;
    callbacks_.run(std::move(ask.origin.callback), {sent ? Errc::timeout : Errc::expired, {}, {}});
  });
  check_fences();
  if (held_total_ == 0) return;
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
void ClientPlane::expire(HeldMessages& queue) {
  std::uint64_t tells = 0;
  std::string type;
  while (!queue.empty() && queue.front().deadline <= now_) {
    const Held held = std::move(queue.front());
    queue.pop_front();
    --held_total_;
    if (held.slot == 0 && tells++ == 0) type = wire::own_envelope(held.envelope).message.type;
  }
  if (tells > 0) report_tell(Errc::expired, type, tells);
}

}  // namespace shardbus::client
