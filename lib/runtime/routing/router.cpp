#include "runtime/routing/router.hpp"

#include <algorithm>

#include "base/delay.hpp"
#include "base/model/purge.hpp"
#include "base/raised.hpp"
#include "core/delivery/refusals.hpp"
#include "runtime/routing/audit_trail.hpp"
#include "shardbus/codec.hpp"
#include "wire/enqueue_codec.hpp"
#include "wire/headers.hpp"
#include "wire/text.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kSweep = std::chrono::milliseconds(100);
constexpr Duration kFenceRetry = std::chrono::milliseconds(100);

using PurgeArguments = std::map<std::string, std::string>;

// Empty if they are valid. It cannot be undone, so an unknown key such as `dry_run` is an error.
std::string_view purge_objection(const Result<PurgeArguments>& given) {
  if (!given || given->size() != 2 || !given->contains("type") || !given->contains("id"))
    return "`purge` takes a map with the strings `type` and `id`, and nothing else";
  if (given->at("id").size() > wire::kEntityIdBytesMax) return "an id has at most 256 bytes";
  const std::string& type = given->at("type");
  const bool valid = !type.empty() && !type.starts_with('$') &&
                     type.size() <= wire::kTypeBytesMax && wire::valid_utf8(type);
  return valid ? "" : "that is no name of an entity type; give one of a durable type";
}

// Calls between entities finish work that holds memory, and passivation frees it.
[[gnu::cold]] bool passes_memory_limit(const wire::Message& ask) {
  return (ask.flags & wire::kFlagFromEntity) != 0 || ask.method == kPassivateMethod ||
         wire::parse_headers(ask.headers).outbox;
}

}  // namespace

Type* Router::add_type(std::string_view name, std::uint32_t shard_count) {
  if (Type* known = shards_.find_type(name)) return known;
  Type* const type = shards_.add(name, shard_count);
  if (type != nullptr) held_.on_new_type(*type);
  return type;
}

Errc Router::submit_tell(wire::Message& message, std::uint64_t client) {
  if (message.type.starts_with('$')) return Errc::no_such_type;
  Type* type = shards_.find_type(message.type);
  if (type == nullptr) return held_.wait_for_type(message, 0, kNever, client);
  const std::optional<ShardId> id = type->info->find_shard(message.id);
  if (!id) return Errc::invalid_argument;
  Shard& shard = type->shards[id->value];
  shards_.note_client(shard, client);
  return route(*type, shard, message, 0, kNever);
}

std::uint64_t Router::submit_ask(wire::Message& message, Time deadline, ReplyCallback&& done) {
  const std::uint64_t slot =
      asks_.open_for(std::move(done), deadline, message.type.starts_with('$'));
  if (slot == 0) return slot;
  if ((message.flags & wire::kFlagFromEntity) != 0) {
    AskOrigin& origin = asks_.slots().at(slot).origin;
    origin.from_entity = true;
    origin.headers = message.headers;
  }
  route_ask(message, slot, deadline, 0);
  return slot;
}

void Router::submit_ask(wire::Message& message, Time deadline, const ClientAsk& ask,
                        std::uint64_t client) {
  const std::uint64_t slot = asks_.open_for(ask, kNoNode, deadline, message.type.starts_with('$'));
  if (slot != 0) route_ask(message, slot, deadline, client);
}

std::uint64_t Router::submit_local_ask(wire::Message& message, Time deadline,
                                       ReplyCallback&& done) {
  Type* const type = shards_.find_type(message.type);
  const auto id = type == nullptr ? std::nullopt : type->info->find_shard(message.id);
  if (!id || !type->shards[id->value].region.serves() || context_.has_older_member())
    return submit_ask(message, deadline, std::move(done));
  const std::uint64_t slot = asks_.open_for(std::move(done), deadline, false);
  if (slot == 0) return slot;
  asks_.slots().at(slot).target = context_.self();
  message.correlation = {{}, context_.self(), slot};
  regions_.deliver_unordered(*type, *id, message, deadline);
  return slot;
}

[[gnu::flatten]] void Router::route_ask(wire::Message& message, std::uint64_t slot, Time deadline,
                                        std::uint64_t client) {
  message.correlation = {{}, context_.self(), slot};
  Errc outcome = Errc::ok;
  if (message.type.starts_with('$')) {
    outcome = route_admin(message, slot, deadline);
  } else if (context_.has_older_member() && wire::parse_headers(message.headers).read) {
    return asks_.refuse(context_.self(), slot, Errc::version_mismatch, kNeedsWatches);
  } else if (Type* type = shards_.find_type(message.type)) {
    const std::optional<ShardId> id = type->info->find_shard(message.id);
    if (!id) return asks_.refuse(context_.self(), slot, Errc::invalid_argument, core::kNoShard);
    Shard& shard = type->shards[id->value];
    shards_.note_client(shard, client);
    if (!message.headers.empty()) regions_.note_ask(*type, message, slot);
    outcome = route(*type, shard, message, slot, deadline);
  } else {
    outcome = held_.wait_for_type(message, slot, deadline, client);
  }
  if (outcome != Errc::ok) fail_ask(slot, outcome, message.type);
}

[[gnu::noinline]] void Router::fail_ask(std::uint64_t slot, Errc code, std::string_view type) {
  if (auto refused = asks_.slots().close(slot))
    asks_.fail(std::move(*refused), code, core::reason_of(code, type));
}

// Sends now, or holds behind what is held already.
Errc Router::route(Type& type, Shard& shard, wire::Message& message, std::uint64_t slot,
                   Time deadline) {
  if (!shard.held.empty() || !open(shard)) {
    return held_.hold(shard.held, message, slot, deadline, shards_.ends_in(type, shard));
  }
  return pass_on(type, shard, message, slot, deadline);
}

Errc Router::pass_on(Type& type, Shard& shard, wire::Message& message, std::uint64_t slot,
                     Time deadline) {
  const NodeKey via = shard.route.via();
  shard.route.sent();
  message.generation = shard.route.generation();
  if (slot != 0) asks_.slots().at(slot).target = via;
  if (via == context_.self()) {
    // An ask hears of it where it arrives; who tells, only here.
    if (slot == 0 && !regions_.has_room(shard, message)) return Errc::overloaded;
    const auto index = static_cast<std::uint32_t>(&shard - type.shards.data());
    regions_.arrive(type, ShardId{index}, via.value, message, deadline);
    return Errc::ok;
  }
  context_.count(Count::forwarded);
  return links_.send(via, message) ? Errc::ok : Errc::overloaded;
}

// A table may name a node before the membership does, or after a goodbye was said to it: then the
// message waits for the link, or for the next table.
bool Router::open(const Shard& shard) const {
  if (!shard.route.may_send()) return false;
  const NodeKey via = shard.route.via();
  return via == context_.self() || links_.takes(via);
}

void Router::on_node_message(NodeKey from, const wire::Message& message) {
  const wire::Correlation& port = message.correlation;
  if (message.type.starts_with('$')) [[unlikely]] {
    if (message.type != wire::kEnqueue) return on_admin(message, port.node, port.slot);
    if (message.method == wire::kHostQueuesMethod) return queues_.host();
  }
  if (context_.memory_full && port.is_port() && !passes_memory_limit(message)) {
    context_.count(Count::memory_refusals);
    return asks_.refuse(port.node, port.slot, Errc::overloaded, kMemoryFull);
  }
  Type* type = shards_.find_type(message.type);
  if (type == nullptr) {
    return asks_.refuse(port.node, port.slot, Errc::stale_owner,
                        "the type is not known on this node");
  }
  const std::optional<ShardId> id = type->info->find_shard(message.id);
  if (!id) return asks_.refuse(port.node, port.slot, Errc::invalid_argument, core::kNoShard);
  regions_.arrive(*type, *id, from.value, message, deadline_of(message));
}

[[gnu::flatten]] Router::Direct Router::submit_direct(std::uint64_t sender, wire::Message& message,
                                                      Time deadline, const ClientAsk& ask,
                                                      wire::Moved* moved) {
  Type* type = shards_.find_type(message.type);
  // A client cannot have computed the shard of a custom partitioner.
  if (type == nullptr || type->info->partitioner != nullptr) return Direct::not_here;
  const ShardId id = type->info->shard_of(message.id);
  Shard& shard = type->shards[id.value];
  const RegionState state = shard.region.state();
  // One way for all that it sends before its next fence.
  if (shard.proxies || !shard.region.takes() || shards_.proxied().contains({&shard, sender})) {
    const NodeKey owner = shard.route.owner();
    if (moved != nullptr && owner != kNoNode && owner != context_.self() &&
        id.value < type->shard_count) {
      moved->shard = {type->name, id};
      moved->entry = {shard.route.owner(), shard.route.generation()};
    }
    return Direct::not_here;
  }
  if (message.kind == wire::Kind::ask) {
    const std::uint64_t slot = asks_.open_for(ask, context_.self(), deadline);
    if (slot == 0) return Direct::taken;
    message.correlation = {{}, context_.self(), slot};
  }
  if (state == RegionState::forward && moved != nullptr) {
    moved->shard = {type->name, id};
    moved->entry = {shard.region.other(), shard.region.generation()};
  }
  regions_.arrive(*type, id, sender, message, deadline);
  return Direct::taken;
}

void Router::on_client_fence(const wire::Fence& fence) {
  Type* type = shards_.find_type(fence.shard.type);
  if (type == nullptr || fence.shard.shard.value >= type->shard_count) return;
  const Shard* const root = &type->shards[fence.shard.shard.value];
  const std::vector<ShardId> branches = used_branches(*type, fence.shard.shard, fence.sender);
  if (branches.empty()) {
    shards_.delayed().erase({root, fence.sender});
    return fence_for_client(*type, fence);
  }
  shards_.delayed()[{root, fence.sender}] = fence;
  for (const ShardId id : branches) {
    const core::Route& route = type->shards[id.value].route;
    fence_for_client(
        *type, {{type->name, id}, fence.id, fence.sender, route.generation(), route.owner(), {}});
  }
}

void Router::repeat_client_fences(const Type& type) {
  std::vector<wire::Fence> fences;
  for (const auto& [key, fence] : shards_.delayed()) {
    if (fence.shard.type == type.name) fences.push_back(fence);
  }
  for (const wire::Fence& fence : fences) on_client_fence(fence);
}

// The shards split off a root to which this node has proxied messages of the client.
std::vector<ShardId> Router::used_branches(const Type& type, ShardId root, std::uint64_t client) {
  std::vector<ShardId> used;
  for (const Cut& cut : type.info->cuts_of(root)) {
    if (shards_.proxied().contains({&type.shards[cut.shard.value], client}))
      used.push_back(cut.shard);
  }
  return used;
}

void Router::fence_for_client(Type& type, const wire::Fence& fence) {
  Shard& shard = type.shards[fence.shard.shard.value];
  // Noted on arrival, so that a later message keeps the client proxied even if this fence waits.
  const auto proxied = shards_.proxied().find({&shard, fence.sender});
  if (proxied != shards_.proxied().end()) proxied->second = fence.id;
  // What the client sent in our own name waits here: its fence goes behind that.
  const bool waits = !shard.held.empty() || !open(shard);
  if (waits && proxied != shards_.proxied().end()) {
    HeldMessage held{{}, 0, kNever, context_.now + context_.config.held_wait, Errc::expired};
    wire::encode(held.envelope, fence);
    (void)held_.hold_bytes(shard.held, std::move(held));  // the client asks again
    return;
  }
  pass_client_fence(shard, fence);
}

// The way that the client's messages took from here. It is one way, and may not be mistaken: a
// region that takes its shard back holds what clients send, while our own messages still go to
// whoever has the shard as yet. A fence that comes out there lets the client's next messages
// overtake what is held.
void Router::pass_client_fence(Shard& shard, const wire::Fence& fence) {
  const auto ours = shards_.proxied().find({&shard, fence.sender});
  if (ours == shards_.proxied().end()) return regions_.on_fence(context_.self(), fence);
  const bool leads_here = shard.route.via() == context_.self() || !shard.route.used();
  if (leads_here) return regions_.on_fence(context_.self(), fence);
  (void)links_.send(shard.route.via(), fence);
}

void Router::on_client_fence_ok(const Shard& shard, const wire::FenceOk& answer) {
  const auto ours = shards_.proxied().find({&shard, answer.sender});
  if (ours != shards_.proxied().end() && ours->second == answer.id) shards_.proxied().erase(ours);
}

void Router::on_branch_fence_ok(Type& type, const wire::FenceOk& answer) {
  const ShardId root = type.info->root_of(answer.shard.shard);
  const auto waiting = shards_.delayed().find({&type.shards[root.value], answer.sender});
  if (waiting == shards_.delayed().end() || !used_branches(type, root, answer.sender).empty())
    return;
  fence_for_client(type, shards_.delayed().extract(waiting).mapped());
}

void Router::act(Type& type, ShardId id, core::Route::Step step) {
  if (step.send_fence) send_fence(type, id);
  if (step.release) release(type, id);
}

// Each goes on while the route stays open. What a callback sends meanwhile waits behind the rest.
void Router::release(Type& type, ShardId id) {
  Shard& shard = type.shards[id.value];
  while (!shard.held.empty() && open(shard)) {
    const HeldMessage held = std::move(shard.held.front());
    shard.held.pop_front();
    held_.took_out(held);
    send_held(type, shard, held);
  }
}

// The route may have left the lost way already, and then none of its steps would release these.
// One that leads to this node, although the shard has gone, still waits for the next owner.
void Router::release_refilled() {
  for (const auto& [index, id] : held_.take_refilled()) {
    Type& type = shards_.types()[index];
    if (id >= type.slots()) continue;
    const Shard& shard = type.shards[id];
    if (shard.route.via() != context_.self() || shard.region.takes()) release(type, ShardId{id});
  }
}

void Router::send_held(Type& type, Shard& shard, const HeldMessage& held) {
  if (held.slot != 0 && asks_.slots().find(held.slot) == nullptr) return;  // ended meanwhile
  wire::Envelope envelope = wire::own_envelope(held.envelope);
  if (envelope.kind == wire::Kind::fence) {
    wire::Fence fence;
    if (wire::decode(envelope, fence) == Errc::ok) pass_client_fence(shard, fence);
    return;
  }
  wire::Message& message = envelope.message;
  if (held.slot != 0 && held.deadline != kNever) {
    const auto left = std::chrono::duration_cast<milliseconds>(held.deadline - context_.now);
    message.time_left_ms = static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 1));
  }
  // It was accepted before; asks for entities here have their own limits.
  const Raised accepted(context_.accepted, shard.route.via() != context_.self());
  Errc outcome = pass_on(type, shard, message, held.slot, held.deadline);
  if (outcome == Errc::overloaded && held.slot == 0) {
    const Raised kept(context_.accepted);
    outcome = pass_on(type, shard, message, 0, held.deadline);
  }
  if (outcome == Errc::ok) return;
  const std::string_view why = core::reason_of(outcome, message.type);
  if (held.slot == 0) return context_.drop_tell(TellName::of(message), outcome, why);
  asks_.refuse(message.correlation.node, held.slot, outcome, why);
}

void Router::check_fence_later(const Type& type, ShardId id) {
  fenced_.emplace_back(type.index, id);
  next_fence_check_ = std::min(next_fence_check_, context_.now + kFenceRetry);
}

// A fence, or its answer, may have been lost with a link (rule 18).
void Router::check_fences() {
  next_fence_check_ = kNever;
  std::vector<std::pair<std::uint32_t, ShardId>> fenced = std::exchange(fenced_, {});
  std::sort(fenced.begin(), fenced.end());
  fenced.erase(std::unique(fenced.begin(), fenced.end()), fenced.end());
  core::Region::Outputs outputs;
  for (const auto& [index, id] : fenced) {
    Type& type = shards_.types()[index];
    if (type.shards[id.value].route.fence_id() != 0) send_fence(type, id);
    type.shards[id.value].region.resend_own_fence(outputs);
    if (!outputs.empty()) regions_.carry_out(type, id, outputs);
    outputs.clear();
  }
}

void Router::on_death(NodeKey node) {
  trails_.fail_through(node);
  check_fences();
}

void Router::send_fence(Type& type, ShardId id) {
  Shard& shard = type.shards[id.value];
  check_fence_later(type, id);
  wire::Fence fence;
  fence.shard = {type.name, id};
  fence.id = shard.route.fence_id();
  fence.sender = context_.self().value;
  fence.generation = shard.route.generation();
  fence.target = shard.route.owner();
  if (shard.route.via() == context_.self()) return regions_.on_fence(context_.self(), fence);
  (void)links_.send(shard.route.via(), fence);
}

void Router::on_fence_ok(const wire::FenceOk& answer) {
  Type* type = shards_.find_type(answer.shard.type);
  const ShardId id = answer.shard.shard;
  const bool known = type != nullptr && id.value < type->slots();
  if (answer.sender != context_.self().value) {
    if (barrier_) barrier_(answer);
    if (known) on_client_fence_ok(type->shards[id.value], answer);
    if (known && id.value >= type->shard_count) return on_branch_fence_ok(*type, answer);
    return sessions_.on_fence_ok(answer);
  }
  if (answer.lost && answer.id == 0) return check_fences();  // see Topology::on_death
  if (!known) return;
  Shard& shard = type->shards[id.value];
  if (answer.id >= core::kOwnFenceIds) {
    core::Region::Outputs outputs;
    shard.region.on_own_fence(answer.id, outputs);
    return regions_.carry_out(*type, id, outputs);
  }
  const bool there = answer.node == context_.self() || links_.takes(answer.node);
  act(*type, id,
      answer.lost || links_.gone().contains(answer.node)
          ? shard.route.on_path_lost(answer.id)
          : shard.route.on_fence_ok(answer.id, answer.node, answer.generation, there));
}

void Router::on_moved(const wire::Moved& moved) {
  const NodeKey owner = moved.entry.owner;
  if (links_.closed().contains(owner)) return;  // it has passed on all that it got
  if (links_.gone().contains(owner)) {
    if (auto lost = asks_.slots().close(moved.slot)) {
      asks_.fail(std::move(*lost), Errc::unknown_outcome, "the owner's node is gone");
    }
    return;
  }
  trails_.follow(moved.slot, owner);
  if (!moved.entry.generation.known()) return;
  Type* type = shards_.find_type(moved.shard.type);
  if (type == nullptr || moved.shard.shard.value >= type->slots()) return;
  act(*type, moved.shard.shard, type->shards[moved.shard.shard.value].route.on_entry(moved.entry));
}

Errc Router::submit_to_queue(wire::Message& message, std::uint64_t slot, Time deadline) {
  Type* const type = shards_.find_type(message.type);
  if (type == nullptr) return held_.wait_for_type(message, slot, deadline, 0);
  return route(*type, type->shards[type->info->shard_of(message.id).value], message, slot,
               deadline);
}

[[gnu::cold, gnu::noinline]] void Router::route_purge(wire::Message message, std::uint64_t slot,
                                                      Time deadline) {
  std::optional<msgpack::zone> zone;
  const auto given = detail::unpack_into<PurgeArguments>(zone, message.payload);
  if (const std::string_view why = purge_objection(given); !why.empty())
    return asks_.refuse(context_.self(), slot, Errc::invalid_argument, why);
  message.type = given->at("type");
  message.id = given->at("id");
  message.method = kPurgeMethod;
  message.headers = {};
  message.payload = pack_nothing();
  route_ask(message, slot, deadline, 0);
}

[[gnu::noinline]] Errc Router::route_admin(const wire::Message& message, std::uint64_t slot,
                                           Time deadline) {
  if (message.type == wire::kEnqueue) return queues_.take(message, slot);
  if (message.type == kDelayType || message.type == wire::kWatch) {
    asks_.slots().at(slot).origin.background = true;
    if (message.type == wire::kWatch) watches_(slot, message);
    return Errc::ok;
  }
  if (message.type != access::kNodeType) return Errc::no_such_type;
  if (access::is_audited(message.method))
    audit_request(context_, sessions_, message, asks_.slots().at(slot).origin);
  if (message.method == "purge") {
    route_purge(message, slot, deadline);
    return Errc::ok;
  }
  if (message.id.empty() || message.id == context_.config.self.name) {
    if (Asks::Ask* ask = asks_.slots().find(slot)) ask->target = context_.self();
    on_admin(message, context_.self(), slot);
    return Errc::ok;
  }
  const NodeKey node = links_.find_by_name(message.id);
  if (node == kNoNode) return Errc::no_such_node;
  if (Asks::Ask* ask = asks_.slots().find(slot)) ask->target = node;
  return links_.send(node, message) ? Errc::ok : Errc::overloaded;
}

void Router::on_admin(const wire::Message& message, NodeKey asker, std::uint64_t slot) {
  if (message.method.starts_with("test_")) {
    const bool own = asker == context_.self() && asks_.slots().find(slot) != nullptr;
    if (test_controls_ && own) return test_controls_(slot, message);
    return asks_.refuse(asker, slot, Errc::no_such_method,
                        "the test controls need a node that was started with --testing");
  }
  context_.listener->on_admin(
      {asker, slot, std::string(message.method), std::string(message.payload)});
}

void Router::tick() {
  release_refilled();
  if (next_fence_check_ <= context_.now) check_fences();
  if (context_.now < next_sweep_) return;
  next_sweep_ = context_.now + kSweep;
  if (held_.size() > 0) held_.expire_held();
  regions_.sweep_regions();
  trails_.sweep();
  // If the route was right after all, its fence or the listed owner says so again.
  for (const auto& [type, id, listed] : foreign_.overdue()) {
    core::Route& route = type->shards[id.value].route;
    context_.listener->log(LogLevel::warn, "route.reset",
                           "type=" + type->name + " shard=" + std::to_string(id.value));
    route.forget_owner();
    act(*type, id, route.on_entry(listed));
  }
}

}  // namespace shardbus::runtime
