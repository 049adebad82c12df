#include "runtime/entity/entity_table.hpp"

#include "wire/headers.hpp"
#include "wire/trace_context.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::size_t kShares = 32;

QueueSize part_of(QueueSize limit, std::size_t parts) {
  return {(limit.messages + parts - 1) / parts, (limit.bytes + parts - 1) / parts};
}

}  // namespace

std::string describe(const EntityShard& shard, const Cell& cell) {
  return "type=" + shard.kind.info->name + " id=" + std::string(cell.id());
}

TellName Letter::name() const {
  return {kind->info->name, message().id, message().method};
}

void Letter::look_up_method() {
  progress.method = &kind->methods.of(message().method);
}

std::optional<Duration> Backend::port_wait(const EntityShard& shard, const Cell& /*cell*/) {
  return shard.kind.behaviour.port_wait;
}

bool Letter::is_from_entity() const {
  return traits.outbox ? !wire::parse_headers(message().headers).from.empty()
                       : (message().flags & wire::kFlagFromEntity) != 0;
}

bool Letter::may_keep_port() const {
  return kind->methods.keep_ports && kept.asker() != kNoNode && !traits.outbox &&
         kind->methods.of(message().method).ports.kept;
}

bool Letter::is_durable_tell() const {
  const std::string_view name = message().method;
  return kind->durable != nullptr && kept.asker() == kNoNode && progress.tick == 0 &&
         (!name.starts_with('$') || name == InterruptedTells::kMethod);
}

store::OutboxMessage Letter::copy() const {
  const wire::Message& own = message();
  store::OutboxMessage copied =
      owned_message({kind->info->name, own.id, own.method, own.payload, own.headers});
  copied.sequence = sequence;  // so that a notice about it can take its place in the mailbox
  return copied;
}

LetterTraits traits_of(const EntityKind& kind, const std::vector<MethodOptions>& methods,
                       const wire::Message& message) {
  LetterTraits traits;
  if (message.method == kActivateMethod) traits.kind = LetterTraits::Kind::activate;
  if (message.method == kPassivateMethod || message.method == kPurgeMethod)
    traits.kind = LetterTraits::Kind::passivate;
  for (const MethodOptions& method : methods) {
    if (method.name != message.method) continue;
    traits.access = method.access;
    traits.coalesce = method.coalesce && message.kind == wire::Kind::ask;
    traits.cancellable = method.cancellable;
    traits.batch = static_cast<std::uint16_t>(method.batch);
    traits.waits = method.waits || method.batch > 0;
    break;
  }
  if (!message.headers.empty()) {
    const wire::Headers headers = wire::parse_headers(message.headers);
    traits.coalesce &= !headers.outbox;
    // A retry policy gives every ask an id, and a read may safely run again.
    traits.has_operation = headers.operation && !traits.coalesce;
    traits.outbox = headers.outbox;
    // An entity could put that header on a tell, but its outbox would add an operation id.
    traits.event = headers.outbox && !headers.operation && !headers.event.empty();
    traits.not_a_read = headers.read && traits.access != MethodAccess::read_only;
    traits.suspect = headers.outbox && headers.tries && headers.tries->deaths.count > 0;
    traits.prime_suspect = traits.suspect && headers.tries->deaths.count > 1;
    traits.traced = headers.traceparent && wire::parse_traceparent(*headers.traceparent);
    traits.adaptable = headers.json || !headers.unset.empty();
    traits.reminder = headers.reminder.has_value();
    traits.chained = !headers.chain.empty() && message.kind == wire::Kind::ask;
    traits.nested = traits.chained && kind.options().max_concurrency > 0 &&
                    std::ranges::count(wire::parse_chain(headers.chain), kind.info->name,
                                       &wire::ChainLink::type) > 0;
  }
  traits.special = traits.waits || traits.not_a_read || traits.coalesce || traits.cancellable ||
                   kind.options().max_concurrency > 0 || traits.has_operation || traits.traced ||
                   kind.routes || traits.kind != LetterTraits::Kind::message;
  if (traits.adaptable && kind.info->description != nullptr) traits.special = true;
  return traits;
}

EntityTable::EntityTable(DataContext& context, Outputs& outputs, std::weak_ptr<NodeMessenger> node,
                         bool pooled)
    : context_(context),
      node_(std::move(node)),
      inlet_(new EntityMessenger::Inlet{std::make_shared<Completions>(node_), outputs}),
      pooled_(pooled),
      local_backlog_{context.config.buffered_messages, context.config.buffered_bytes},
      remote_backlog_(local_backlog_),
      durable_backlog_(local_backlog_),
      share_(part_of(context.buffer_limit(), kShares)),
      half_(part_of(context.buffer_limit(), 2)) {}

EntityKind& EntityTable::kind(const TypeInfo& type) {
  while (kinds_.size() <= type.index)
    kinds_.emplace_back().history = std::make_shared<MemoryHistory>(context_);
  EntityKind& found = kinds_[type.index];
  found.info = &type;
  if (found.shards.size() < type.shard_count) found.shards.resize(type.shard_count);
  return found;
}

EntityShard& EntityTable::shard(const TypeInfo& type, ShardId id) {
  EntityKind& of = kind(type);
  if (id.value >= of.shards.size()) of.shards.resize(id.value + 1);  // it was split off
  std::unique_ptr<EntityShard>& found = of.shards[id.value];
  if (found == nullptr) found = std::make_unique<EntityShard>(of, id, context_.config.id_secret);
  if (found->backend == nullptr) bind(*found);
  return *found;
}

void EntityTable::bind(EntityShard& shard) {
  const LocalType* const type = shard.kind.local.get();
  shard.mode = EntityShard::Mode::serving;
  shard.backend = type != nullptr ? local_ : remote_;
  // A durable shard keeps the backlog of its database.
  if (shard.backlog == nullptr || shard.kind.durable == nullptr)
    shard.backlog = &backlog_of(shard.kind);
  shard.direct = type != nullptr && !pooled_ && shard.kind.durable == nullptr;
  shard.strict = type != nullptr && shard.kind.info->placement.strict;
  shard.untracked = false;
  if (type != nullptr && (shard.gate == nullptr || shard.gate->is_closed())) open_gate(shard);
}

void EntityTable::open_gate(EntityShard& shard) {
  const LocalType& type = *shard.kind.local;
  shard.gate = std::make_shared<EntityMessenger>(node_.lock(), shard,
                                                 shard.strict ? context_.strict_right : nullptr,
                                                 shard.kind.durable != nullptr ? inlet_ : nullptr);
  shard.environment = std::make_unique<HandlerEnvironment>(
      HandlerEnvironment{shard.gate, {shard.gate, type.definition.name, {}, type.node_name}});
}

Backlog& EntityTable::backlog_of(const EntityKind& kind) {
  if (kind.durable != nullptr) return durable_backlog_;
  return kind.local != nullptr ? local_backlog_ : remote_backlog_;
}

std::vector<EntityShard*> EntityTable::shards() {
  std::vector<EntityShard*> bound;
  for (const EntityKind& of : kinds_) {
    for (const auto& one : of.shards) {
      if (one != nullptr && one->backend != nullptr) bound.push_back(one.get());
    }
  }
  return bound;
}

void EntityTable::tidy(Work& work) {
  const EntityState& state = work.state;
  if (work.ready || !work.mailbox.empty() || !work.turns.empty() || state.arrived()) return;
  EntityShard& shard = *work.shard;
  Cell& cell = *work.cell;
  if (cell.phase() != core::Phase::inactive) return release(work);
  // The failure count must outlast the backoff, or the backoff would never grow.
  const Time forgiven = state.restart_at() + shard.kind.options().restart_backoff_max;
  if (cell.life.has_failed() && context_.now < forgiven) return;
  release(work);
  if (shard.durable != nullptr) durable_->on_removed(shard, cell.id());
  (void)shard.cells.take(cell);
}

void EntityTable::shrink(std::size_t busy) {
  constexpr std::size_t kSpareWorkMax = 8192;
  const bool used = std::exchange(used_, false);
  if (used && works_.size() - busy <= kSpareWorkMax) return;
  free_work_ = nullptr;
  std::erase_if(works_, [](const std::unique_ptr<Work>& work) { return work->cell == nullptr; });
  if (works_.empty()) free_letters_.clear();
}

std::unique_ptr<Letter> EntityTable::make_letter(EntityShard& shard, std::uint64_t sender,
                                                 const wire::Message& message, Time deadline) {
  if (free_letters_.empty()) free_letters_.push_back(std::make_unique<Letter>());
  std::unique_ptr<Letter> letter = std::move(free_letters_.back());
  free_letters_.pop_back();
  letter->sequence = ++sequence_;
  letter->kind = &shard.kind;
  letter->backlog = shard.backlog;
  letter->bytes = message.bytes() + kLetterOverhead;
  letter->queued = context_.now;
  letter->progress = {};
  letter->kept.keep(sender, message, deadline);
  ++shard.backlog->messages;
  shard.backlog->bytes += letter->bytes;
  letter->share = &shard.kind.queued;
  ++letter->share->messages;
  letter->share->bytes += letter->bytes;
  return letter;
}

void EntityTable::recycle(std::unique_ptr<Letter> letter) {
  constexpr std::size_t kSpareLettersMax = 16384;
  uncount(*letter);
  letter->kept.end();
  letter->trace.reset();
  letter->call.reset();
  if (free_letters_.size() < kSpareLettersMax) free_letters_.push_back(std::move(letter));
}

void EntityTable::note(Work& work, const Letter& letter) {
  work.involved = true;
  work.hints.may_have_reentrant |= letter.traits.access == MethodAccess::reentrant;
  work.hints.may_have_nested |= letter.traits.nested;
  work.hints.may_have_chained |= letter.traits.chained;
  work.hints.may_have_admitted |= letter.progress.admitted;
  if (letter.kept.asker() == kNoNode || letter.traits.outbox ||
      letter.sequence < work.hints.last_ask)
    return;
  work.hints.last_ask = letter.sequence;
  work.hints.last_deadline = letter.kept.deadline();
  if (letter.traits.chained) work.hints.last_chained = letter.sequence;
}

void EntityTable::pause(EntityShard& shard, Pause why) {
  if (shard.pause == why) return;
  shard.paused_since = context_.now;
  if (std::exchange(shard.pause, why) == Pause::none) paused_.push_back(&shard);
  if (why != Pause::no_credit) sweep_by(context_.now);
}

void EntityTable::unpause(EntityShard& shard) {
  if (std::exchange(shard.pause, Pause::none) == Pause::none) return;
  std::erase(paused_, &shard);
  schedule(shard);
}

void EntityTable::unpause(Pause why) {
  std::erase_if(paused_, [&](EntityShard* shard) {
    if (shard->pause != why) return false;
    shard->pause = Pause::none;
    schedule(*shard);
    return true;
  });
}

}  // namespace shardbus::runtime
