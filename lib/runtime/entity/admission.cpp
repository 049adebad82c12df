#include "runtime/entity/admission.hpp"

#include "base/model/journal.hpp"
#include "base/raised.hpp"
#include "runtime/entity/cancellation.hpp"
#include "wire/calls_codec.hpp"
#include "wire/outgoing.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::string_view kBacklogFull =
    "too many messages wait for this entity or its type; try again later, or raise "
    "buffered_messages";

// Whether the ask would get its turn, however much background work is queued.
bool is_served(const EntityShard& shard, const wire::Message& ask) {
  if (shard.kind.durable == nullptr) return !shard.local() && shard.pause != Pause::no_host;
  return shard.pause == Pause::none && !wire::parse_headers(ask.headers).outbox;
}

// A stopping host waits for the types that call it. An outbox waits for the next host instead.
[[gnu::noinline]] void note_call_of_entity(EntityKind& kind, const wire::Message& message) {
  if (message.kind == wire::Kind::tell) ++kind.entity_tells;
  const std::string_view caller = wire::direct_caller(message.headers);
  if (caller.empty()) ++kind.inputs;
  if (!caller.empty() && std::ranges::count(kind.callers, caller) == 0 &&
      kind.callers.size() < wire::kTypesMax)
    kind.callers.emplace_back(caller);
}

void note_source(EntityKind& kind, const wire::Message& message) {
  if ((message.flags & wire::kFlagFromEntity) != 0) return note_call_of_entity(kind, message);
  ++kind.inputs;
}

bool waits_for_reader(Work& work, const AskTable& asks) {
  const Letter* const first = work.mailbox.front();
  return first != nullptr && asks.is_behind(first->kept.asker(), first->client());
}

// Why the headers `$json` and `$unset` cannot be honoured; null if they can.
[[gnu::cold]] const char* unadaptable(const EntityKind& kind, const wire::Message& message) {
  const wire::Headers headers = wire::parse_headers(message.headers);
  const bool lacks_list = headers.unset == "\xc3";
  if (!lacks_list && !headers.wide_integer) return nullptr;
  const release::Description* latest = nullptr;
  for (const release::Release& one : kind.info->releases->history().releases()) {
    if (!one.retired) latest = one.description.get();
  }
  const bool defined = latest != nullptr && latest->defined;
  if (lacks_list && defined) {
    return "the message has more unset fields than its caller can list; import the type's class "
           "there, or send fewer items";
  }
  if (headers.wide_integer && !defined)
    return "a number fits no 64-bit integer; send it as a string, or with an exponent";
  return nullptr;
}

[[gnu::cold, gnu::noinline]] Status take_events_ask(EntityShard& shard, const wire::Message& ask) {
  if (!ask.correlation.is_port() || ask.correlation.slot == 0)
    return {Errc::no_such_method, std::string(ask.method)};
  if (shard.kind.behaviour.persistence == Persistence::events)
    return shard.kind.durable->read_events(shard, ask);
  return {Errc::invalid_argument, "the type " + shard.kind.info->name +
                                      " stores no events; give it `apply`, or watch a method"};
}

// Otherwise any caller could forge an event or a notice.
bool is_for_subscriptions(const TypeReleases& releases, std::string_view method) {
  for (const release::Release& one : releases.history().releases()) {
    for (const auto& [source, spec] : one.description->subscriptions) {
      if ((spec.method == method || spec.on_notice == method) &&
          releases.runs(one.description->digest))
        return true;
    }
  }
  return false;
}

}  // namespace

// Handles plain messages for inline entities, which most are, and leaves the rest to deliver_any.
[[gnu::flatten, gnu::noinline]] void Admission::deliver(EntityShard& shard, std::uint64_t sender,
                                                        const wire::Message& message,
                                                        Time deadline) {
  context_.count(Count::delivered);
  note_source(shard.kind, message);
  traffic_.count(shard, message, deadline);
  if (tracer_.root_due()) [[unlikely]]
    return deliver_any(shard, sender, message, deadline, tracer_.starts_trace(message));
  if (!shard.direct || shard.strict || !wire::are_plain(message.headers) ||
      shard.kind.has_special_methods || message.method.starts_with('$')) {
    return deliver_any(shard, sender, message, deadline);
  }
  Cell* const cell = shard.cells.find(message.id);
  if (cell == nullptr) return deliver_any(shard, sender, message, deadline);
  if (may_run_now()) {
    if (cell->work != nullptr || std::min(deadline, context_.slice_end) <= context_.pulse()) {
      return deliver_any(shard, sender, message, deadline);
    }
    const Raised queue_only(context_.in_user_code);
    return scheduler_.call(shard, *cell, sender, message, context_.now);
  }
  if (!fits(*shard.backlog, message, 1)) return deliver_any(shard, sender, message, deadline);
  std::unique_ptr<Letter> letter = table_.make_letter(shard, sender, message, deadline);
  letter->traits = {};
  Work& work = table_.plain_work(shard, *cell);
  table_.enqueue(work, std::move(letter));
  table_.schedule(work);
}

[[gnu::noinline]] void Admission::deliver_any(EntityShard& shard, std::uint64_t sender,
                                              const wire::Message& message, Time deadline,
                                              bool starts_trace) {
  const bool tell = message.kind == wire::Kind::tell;
  if (!(tell ? keeps_tell(shard) : has_room(shard, message))) {
    return refuse(shard, message, Errc::overloaded, kBacklogFull);
  }
  const bool yields =
      shard.direct && context_.slice_over() && (tell || fits(*shard.backlog, message, 1));
  const bool now = may_run_now() && !yields;
  const Raised queue_only(context_.in_user_code);
  LetterTraits traits;
  if (!classify(shard, message, traits)) return;
  if (starts_trace) traits.traced = traits.special = true;
  if (shard.kind.congested) [[unlikely]] {
    if (const auto refusal = shedder_.judge_arrival(shard, message, traits, deadline)) {
      shard.kind.totals.refusals.add(Errc::overloaded);
      return asks_.answer(message.correlation.node, message.correlation.slot, refusal->view());
    }
  }
  Cell& cell = shard.cell(message.id);
  if (cell.work == nullptr) {
    if (now && !traits.special && deadline > context_.pulse() && scheduler_.may_call(shard, cell)) {
      return scheduler_.call(shard, cell, sender, message, context_.now);
    }
  } else if (cell.work->mailbox.size() >= shard.kind.behaviour.mailbox_messages) {
    const bool pooled = shard.local() && table_.pooled() && shard.pause == Pause::none;
    // The asks of a client that does not read must not keep the others out.
    if (now && pooled && message.kind == wire::Kind::ask && !waits_for_reader(*cell.work, asks_)) {
      return refuse(shard, message, Errc::mailbox_full, message.id);
    }
    context_.long_mailbox = true;
  }
  // A mailbox with held messages is searched once in a pass, and not for each arrival.
  const bool first =
      shard.ready.empty() &&
      (cell.work == nullptr || cell.work->hints.waits != Work::Hints::Waits::for_reader);
  queue(shard, cell, table_.make_letter(shard, sender, message, deadline), traits);
  // A batch or a coalesced read waits for the end of the pass, to take in the rest of the input.
  if (now && first && traits.batch == 0 && !traits.coalesce) scheduler_.step(shard);
}

void Admission::deliver_moved(EntityShard& shard, const core::Parked& parked) {
  context_.count(Count::delivered);
  const Raised queue_only(context_.in_user_code);
  const wire::Message message = wire::own_envelope(parked.envelope).message;
  note_source(shard.kind, message);
  const bool room = message.kind == wire::Kind::tell
                        ? keeps_tell(shard)
                        : fits(*shard.backlog, message, kWithReserve) || is_exempt(shard, message);
  if (!room) return refuse(shard, message, Errc::overloaded, kBacklogFull);
  LetterTraits traits;
  if (!classify(shard, message, traits)) return;
  queue(shard, shard.cell(message.id),
        table_.make_letter(shard, parked.sender, message, parked.deadline), traits);
}

void Admission::post(EntityShard& shard, const Outgoing& message, std::uint64_t tick) {
  const wire::Message tell = wire::message_of(message, wire::Kind::tell);
  std::unique_ptr<Letter> letter = table_.make_letter(shard, context_.self().value, tell, kNever);
  letter->progress.tick = tick;
  queue(shard, shard.cell(message.id), std::move(letter), traits_of(shard.kind, tell));
}

void Admission::put_back(EntityShard& shard, const Outgoing& message, std::uint64_t sequence) {
  const wire::Message tell = wire::message_of(message, wire::Kind::tell);
  std::unique_ptr<Letter> letter = table_.make_letter(shard, context_.self().value, tell, kNever);
  letter->sequence = sequence;
  letter->traits = traits_of(shard.kind, tell);
  if (letter->traits.traced) tracer_.begin(shard, *letter);
  Work& work = table_.work(shard, shard.cell(message.id));
  EntityTable::note(work, *letter);
  work.mailbox.put_back(std::move(letter));
  table_.schedule(work);
  table_.sweep_by(context_.now);
}

Pressure Admission::pressure(const EntityShard& shard, std::string_view id) const {
  if (shard.backlog == nullptr) return Pressure::none;
  const Backlog& backlog = *shard.backlog;
  const QueueSize limit = context_.buffer_limit();
  const Cell* const cell = shard.cells.find(id);
  const QueueSize mailbox =
      cell == nullptr || cell->work == nullptr ? QueueSize{} : cell->work->queued();
  Pressure level = Pressure::none;
  if (table_.has_share(mailbox)) {
    level = pressure_of(backlog.size(), limit);
  } else if (table_.has_share(shard.kind.queued)) {
    level = pressure_of(backlog.without_excess(), limit);
  }
  // Any durable entity may wait for the store, so no mailbox shows that.
  const bool slow =
      mailbox.messages > shard.kind.behaviour.mailbox_messages ||
      (shard.kind.durable != nullptr && backlog.without_excess().reaches_half_of(limit));
  return slow ? std::max(level, Pressure::slow) : level;
}

// Whether the backlog is full because of other entities, or other types.
bool Admission::is_blameless(const EntityShard& shard, const wire::Message& message) const {
  const Cell* const cell = shard.cells.find(message.id);
  if (cell != nullptr && cell->work != nullptr && table_.has_share(cell->work->queued()))
    return false;
  QueueSize size = shard.backlog->without_excess();
  // Tells can fill the type's share, but asks cannot be slowed, only refused.
  const bool idle = cell == nullptr || cell->work == nullptr;
  if (idle && message.kind == wire::Kind::ask && is_served(shard, message) &&
      fits(*shard.backlog, message, kWithReserve)) {
    return true;
  }
  size.bytes += message.bytes() + kLetterOverhead;
  return (!size.reaches(shard.backlog->limit()) || !table_.has_share(shard.kind.queued)) &&
         keeps_tell(shard);
}

// Entities that keep up must not be refused because others have filled the node's backlog.
bool Admission::is_exempt(const EntityShard& shard, const wire::Message& message) const {
  if (context_.accepted || is_blameless(shard, message)) return true;
  if (shard.kind.durable != nullptr) {
    return traits_of(shard.kind, message).chained && fits(*shard.backlog, message, kWithReserve);
  }
  if (!shard.local() || shard.pause != Pause::none) return false;
  const Cell* const cell = shard.cells.find(message.id);
  const Work* const work = cell == nullptr ? nullptr : cell->work;
  const bool at_once = work == nullptr && shard.direct && !shard.strict && may_run_now();
  if (at_once && !shard.kind.starts_in_turn && !traits_of(shard.kind, message).waits) return true;
  const Backlog& backlog = *shard.backlog;
  if (backlog.bytes + message.bytes() + kLetterOverhead > backlog.byte_limit) return false;
  if ((shard.strict || !table_.pooled()) && !fits(backlog, message, kWithReserve)) return false;
  if (!table_.pooled()) {  // what a waiting handler needs helps to empty the backlog
    return at_once || (!message.headers.empty() && traits_of(shard.kind, message).chained);
  }
  return work == nullptr || work->mailbox.size() < shard.kind.behaviour.mailbox_messages;
}

// False: the message was refused, or was for the runtime itself.
bool Admission::classify(EntityShard& shard, const wire::Message& message, LetterTraits& traits) {
  if (message.method == wire::kCancelMethod && message.kind == wire::Kind::tell) {
    cancel_asks(table_, asks_, shard, message, context_.now);
    return false;
  }
  if (message.method == wire::kWatch) {
    watches_->on_ask(shard, message);
    return false;
  }
  if (message.method == kEventsMethod) [[unlikely]] {
    if (const Status taken = take_events_ask(shard, message); !taken)
      refuse(shard, message, taken.code(), taken.text());
    return false;
  }
  traits = traits_of(shard.kind, message);
  if (shard.kind.durable != nullptr && !traits.event &&
      is_for_subscriptions(*shard.kind.info->releases, message.method)) [[unlikely]] {
    refuse(shard, message, Errc::invalid_argument,
           "only its subscription calls " + std::string(message.method) + " of " +
               shard.kind.info->name + "; have the source emit an event instead");
    return false;
  }
  if (message.headers.empty()) return true;
  if (!traits.has_operation && wire::parse_headers(message.headers).bad_operation) {
    refuse(shard, message, Errc::invalid_argument,
           "the operation id must be a string of 1 to 64 bytes");
    return false;
  }
  if (traits.event && shard.kind.durable == nullptr) {
    refuse(shard, message, Errc::not_ready, "the subscribed type is no longer durable");
    return false;
  }
  if (const char* const why = traits.adaptable ? unadaptable(shard.kind, message) : nullptr) {
    refuse(shard, message, Errc::invalid_argument, why);
    return false;
  }
  return !cycles_.take_probe(shard, message) &&
         (!traits.chained || cycles_.admit(shard, message, traits));
}

void Admission::queue(EntityShard& shard, Cell& cell, std::unique_ptr<Letter> letter,
                      LetterTraits traits) {
  Work& work = table_.plain_work(shard, cell);
  letter->traits = traits;
  if (traits.traced) tracer_.begin(shard, *letter);
  EntityTable::note(work, *letter);
  table_.enqueue(work, std::move(letter));
  table_.schedule(work);
  if (traits.chained && work.state.host() == EntityState::Host::executing)
    shard.backend->expedite(cell);
  const bool stalled = shard.pause == Pause::no_lease || shard.pause == Pause::no_host;
  if (stalled || (traits.chained && shard.draining())) table_.sweep_by(context_.now);
}

void Admission::refuse(EntityShard& shard, const wire::Message& message, Errc code,
                       std::string_view text) {
  shard.kind.totals.refusals.add(code);
  asks_.refuse(message, code, text);
}

}  // namespace shardbus::runtime
