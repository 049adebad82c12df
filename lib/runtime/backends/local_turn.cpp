#include "runtime/backends/local_turn.hpp"

#include <list>

#include "base/raised.hpp"
#include "runtime/backends/local_storage.hpp"
#include "runtime/entity/turn_work.hpp"
#include "runtime/shared/user_code.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {

namespace {

// Within a catch block.
std::string caught_text() {
  return failure_of([] { throw; });
}

}  // namespace

// A Delivery cannot be moved into a container.
struct LocalTurn::OwnedDelivery : Delivery {
  OwnedDelivery(LocalTurn& turn, const Letter& letter)
      : Delivery{letter.message().method,
                 turn.payload_of(letter),
                 {turn.environment_.via, turn.environment_.context.messenger().get(),
                  letter.reply_address(turn.type_->node)},
                 &turn.environment_.context} {}
};

LocalTurn::LocalTurn(EntityTable& table, const EntityShard& of)
    : table_(table),
      type_(of.kind.local),
      gate_(*of.gate),
      environment_{of.environment->via, of.environment->context, {}, this} {}

std::uint64_t LocalTurn::issue_ticket(std::coroutine_handle<> task) {
  ticket_task_ = task;
  ticket_ = ++tickets_;
  return tickets_;
}

void LocalTurn::step_claimed() {
  if (!ticket_task_ && kind == Kind::invoke) {  // it may have waited long for this thread
    const Time now = type_->clock();
    const auto late = [now](const Letter& letter) { return now != kNever && letter.expired(now); };
    if (began != kNever && now != kNever) began = now;
    if (!gate_.is_open() || letters.find(late) != nullptr) result().outcome = TurnOutcome::skipped;
  }
  if (!result().outcome) step(ticket_task_);
}

void LocalTurn::step_inline(std::coroutine_handle<> task) {
  // Inline entities may keep a reference to their constructor's context, so that one must last.
  factory_context_ = &shard->environment->context;
  factory_context_->serve(cell->id(), letters.empty() ? 0 : letters.front()->kept.sender());
  step(task);
}

void LocalTurn::step(std::coroutine_handle<> task) {
  const HandlerScope scope(environment_);
  const detail::OwnPackBuffer own;
  if (task) {
    if (durable && durable->work) durable->work->collect(result().changes, false);
    task.resume();
  } else {
    environment_.context.serve(cell->id(), letters.empty() ? 0 : letters.front()->kept.sender());
    environment_.durable = durable.get();
    if (kind == Kind::invoke) environment_.message = &letters.front()->message();
    const Letter* const traced = letters.find([](const Letter& one) { return one.traits.traced; });
    environment_.trace = traced == nullptr ? nullptr : traced->trace.get();
    if (traced != nullptr) traced->trace->caller = traced->reply_address(type_->node);
    if (durable) durable->entity = cell->entity.get();
    result().changes.version = type_->definition.options.durability.version;
    task_ = kind == Kind::invoke ? invoke() : kind == Kind::activate ? activate() : deactivate();
    task_->start(*this);
  }
  if (!task_->done()) return;
  task_.reset();
  if (result().error.empty()) {
    result().outcome = refused() ? TurnOutcome::refused : TurnOutcome::done;
    result().intact = !result().changes.alters_entity();
  } else {
    const bool inactive =
        kind == Kind::activate || (kind == Kind::invoke && cell->entity == nullptr);
    result().outcome = inactive ? TurnOutcome::inactive : TurnOutcome::failed;
    // The constructor may need something that the old owner's object still holds.
    if (inactive && keeps && !constructed_) result().outcome = TurnOutcome::skipped;
  }
  if (durable && durable->entity != nullptr && kind == Kind::invoke &&
      result().outcome != TurnOutcome::done)
    examine_rollback();
}

// The object may stay only if nothing of the turn is left in it, or can still run.
void LocalTurn::examine_rollback() {
  const StateGuard& guard = durable->guard;
  durable->tainted = durable->work.use_count() > 1 || !guard.finding.empty() ||
                     (durable->stores_events && !durable->read_only && result().intact &&
                      !guard.proves_untouched(*durable->entity));
}

// A recovery replays the events on a new object, so they need a snapshot if that may differ.
void LocalTurn::examine_initial_state(std::unique_ptr<Entity>& entity) {
  std::shared_ptr<const std::string> first;
  if (!save_entity(*entity, first).empty() || !first || is_blank_state(*first)) return;
  std::shared_ptr<const std::string>& initial = durable->guard.object->initial_state;
  if (type_->definition.options.durability.snapshot_every > 0 || may_hold_time(*first))
    return initial.swap(first);
  // The type wants no snapshots, so it gets one only if a second object shows the need.
  entity.reset();
  result().changes.tells.clear();
  entity = create_entity(type_->definition, *factory_context_);
  std::shared_ptr<const std::string> second;
  if (save_entity(*entity, second).empty() && second && *second != *first) initial.swap(second);
}

// The object becomes the entity only when it is complete.
bool LocalTurn::construct() {
  result().error = failure_of([&] {
    std::unique_ptr<Entity> entity = create_entity(type_->definition, *factory_context_);
    constructed_ = true;
    if (unfixed_ || (durable && durable->stores_events && !durable->before.state.data &&
                     durable->before.events.empty()))
      examine_initial_state(entity);
    const detail::StoredScope stored;  // for `unpack` in `load` and in an upgrade
    if (state) entity->load(*state).check();
    if (durable) {
      const Raised replaying(durable->replaying);
      recover_entity(*entity, type_->definition.options, durable->before);
      durable->entity = entity.get();
    }
    cell->entity = std::move(entity);
  });
  return result().error.empty();
}

// Throws what `save` and `view` do.
void LocalTurn::capture() {
  if (!durable || (kind == Kind::deactivate && reason == StopReason::failed)) return;
  if (durable->applying) throw std::runtime_error("an emitted event could not be applied");
  if (durable->read_only || !durable->stores_events || !refused())
    durable->guard.on_handled(*cell->entity);
  // A read may show what a callback has changed, so it commits that.
  std::atomic<bool>& disturbed = durable->guard.object->disturbed;
  const bool unsaved = !durable->stores_events && disturbed && disturbed.exchange(false);
  if (durable->read_only && !unsaved) return;
  capture_state(*cell->entity, type_->definition.options, *durable, result().changes);
  Changes& changes = result().changes;
  changes.has_view = type_->definition.options.view;
  if (changes.has_view && !changes.erase && (changes.alters_entity() || method() == kViewMethod))
    changes.view = cell->entity->packed_view();
}

// Only the replies of a durable turn are known here, and only that is rolled back.
bool LocalTurn::refused() const {
  if (threw_refusal_) return true;
  return kind == Kind::invoke && letters.front()->traits.batch == 0 &&
         std::ranges::any_of(
             environment_.result.changes.replies, [this](const Changes::Reply& one) {
               return one.reply.code != Errc::ok && one.reply.code != Errc::no_reply &&
                      one.to == letters.front()->reply_address(type_->node);
             });
}

Task<> LocalTurn::activate() {
  // `save` may have moved the data out, so the dormant object serves only if its state won't load.
  if (resumes && state && !construct()) result().error.clear();
  if ((!resumes && !construct()) || keeps) co_return;
  try {
    if (type_->definition.hooks) {
      co_await cell->entity->run_activation_hook(environment_.context);
      capture();
    }
    if (durable && durable->replaced && !durable->before.events.empty() &&
        !result().changes.alters_entity())
      StateGuard::compare_with_live(*cell->entity, *durable->replaced);
  } catch (...) {
    result().error = caught_text();
    if (!resumes) cell->entity.reset();
  }
}

Task<> LocalTurn::invoke() {
  if (cell->entity == nullptr && !construct()) co_return;
  if (durable && !durable->guard.begin(*cell->entity, method())) {
    durable->stale = true;
    co_return;
  }
  OwnedDelivery first(*this, *letters.front());
  const LetterTraits& traits = letters.front()->traits;
  if (durable && traits.outbox && traits.batch == 0)
    durable->outbox_port = letters.front()->reply_address(type_->node);
  Delivery* const only = &first;
  if (letters.size() == 1) port_ = &first.port;
  std::list<OwnedDelivery> others;
  std::vector<Delivery*> batch;
  for (const Letter* letter = letters.front()->next; letter != nullptr; letter = letter->next) {
    if (batch.empty()) batch.push_back(only);
    batch.push_back(&others.emplace_back(*this, *letter));
  }
  const Deliveries all = batch.empty() ? Deliveries(&only, 1) : Deliveries(batch);
  try {
    if (traits.waits) {
      co_await cell->entity->run_task(all);
    } else if (durable && first.method == kViewMethod) {
      (void)first.port.answer({Errc::ok, {}, pack_nothing()});
    } else if (!durable || first.method != kSaveMethod) {
      cell->entity->handle(first);
    }
    if (durable && first.port.valid() && !first.port.settled())
      durable->guard.object->keeps_ports = true;
    capture();
  } catch (const ResultError& error) {
    refuse(all, error);
  } catch (...) {
    result().error = caught_text();
  }
  if (result().error.empty()) co_return;
  for (Delivery* const delivery : all) {
    if (delivery->port.valid()) (void)delivery->port.fail(Errc::handler_failed, result().error);
  }
}

// Any other error that a handler throws is a failure.
void LocalTurn::refuse(Deliveries all, const ResultError& error) {
  const Errc code = error.status().code();
  threw_refusal_ = code == Errc::rejected ||
                   (code == Errc::cancelled && environment_.cancellation.stop_requested());
  if (!threw_refusal_) {
    result().error = error.what();
    return;
  }
  for (Delivery* const delivery : all) (void)delivery->port.answer(ReplyView::of(error.status()));
  // Saving shows whether there is anything to roll back. A half-made change need not be savable.
  if (!failure_of([this] { capture(); }).empty()) result().changes.state = nullptr;
}

Task<> LocalTurn::deactivate() {
  if (cell->entity == nullptr) co_return;
  try {
    if (type_->definition.hooks) {
      co_await cell->entity->run_deactivation_hook(environment_.context, reason);
    }
    const bool unsaved = durable && (!durable->late_replies.empty() ||
                                     (!durable->stores_events && durable->guard.object->disturbed));
    if (type_->definition.hooks || unsaved) capture();
  } catch (...) {
    (durable ? result().error : report_.hook_error) = caught_text();
  }
  if (reason == StopReason::moved && !durable)
    result().error = save_entity(*cell->entity, result().saved);
  if (!keeps || (!result().saved && result().error.empty())) cell->entity.reset();
}

// The last moment at which some caller still waits.
Time LocalTurn::deadline() const {
  if (kind != Kind::invoke) return kNever;
  Time last{};
  for (const Letter& letter : letters) {
    last = std::max(last, letter.kept.asker() == kNoNode || letter.traits.outbox
                              ? kNever
                              : letter.kept.deadline());
  }
  return last;
}

void LocalTurn::make_ready(std::coroutine_handle<> task) {
  if (closed) return;
  cell->work->wakes.push_back({shared_from_this(), task});
  table_.schedule(*cell->work);
}

void LocalTurn::wake(std::coroutine_handle<> task) {
  gate_.node().run_in_pass([self = shared_from_this(), task] { self->make_ready(task); });
}

void LocalTurn::wake_after(std::chrono::nanoseconds delay, std::coroutine_handle<> task) {
  report_.waits.push_back({task, type_->clock() + std::clamp<Duration>(delay, {}, kLongestDelay)});
}

void LocalTurn::run_blocking(UniqueFunction<void()> work, std::coroutine_handle<> task) {
  gate_.node().prepare_blocking().check();  // the handler's `co_await` throws it
  report_.waits.push_back(
      {task, {}, std::move(work), durable ? TurnWork::of(environment_).get() : nullptr});
}

void LocalTurn::start_blocking(Wait wait) {
  gate_.node().run_blocking([self = shared_from_this(), wait = std::move(wait)]() mutable {
    if ((self->blocking_++ & kWithdrawn) == 0) {
      const TurnWork::Acting acts(wait.owner);
      wait.blocking();
    }
    --self->blocking_;
    self->wake(wait.task);
  });
}

Result<std::string> LocalTurn::prepare_ask(std::string_view headers, milliseconds& timeout) {
  wire::CallChain chain;
  // After its reply, nobody is waiting for this handler, unless the reply is held.
  if (port_ == nullptr || !port_->settled() || durable) {
    if (deadline() != kNever) {
      const auto left = std::chrono::ceil<milliseconds>(deadline() - type_->clock());
      if (left.count() <= 0) return Status(Errc::expired, "the handler's own deadline has passed");
      timeout = std::min(timeout, left);
    }
    for (const Letter& letter : letters) {
      if (!letter.traits.chained) continue;
      const auto more = wire::parse_chain(wire::parse_headers(letter.message().headers).chain);
      chain.insert(chain.end(), more.begin(), more.end());
    }
  }
  chain.push_back({type_->definition.name, std::string(cell->id()), number});
  return wire::with_chain(headers, chain);
}

void LocalTurn::ask(Messenger& via, const Outgoing& message, milliseconds timeout,
                    ReplyCallback done) {
  const Result<std::string> headers = prepare_ask(message.headers, timeout);
  if (!headers) return done({headers.error().code(), headers.error().text(), {}});
  Outgoing chained = message;
  chained.headers = *headers;
  via.ask(chained, timeout, std::move(done));
}

}  // namespace shardbus::runtime
