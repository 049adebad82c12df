#include "sim/bank.hpp"

#include "core/journal/anchor.hpp"
#include "core/subscription/positions.hpp"
#include "sim/durable_worker.hpp"
#include "sim/local_account.hpp"
#include "wire/enqueue_codec.hpp"
#include "wire/headers.hpp"
#include "wire/slot_id.hpp"

namespace shardbus::sim {
namespace {

bool is_of_bank(const store::Fence& fence) {
  return !fence.type.starts_with('$') && fence.type != kDiary && fence.type != kMirror;
}

// The cursors and origins of subscriptions stay for good, and so do the anchors of followers.
bool has_stored_work(const store::MemoryEntity& entity) {
  return !entity.outbox.empty() || !std::ranges::all_of(entity.reminders, [](const auto& one) {
    return subscription::is_cursor_row(one.second.row) ||
           subscription::is_origin_row(one.second.row) || core::is_anchor_row(one.second.row);
  });
}

}  // namespace

Bank::Bank(World& world, bool calls, bool versions, bool watched)
    : world_(world),
      accounts_(world.config().workload.entities),
      branch_{Books(accounts_, world.ledger(), world.clock(), world.config().lossless),
              world.ledger(), Random(world.random().next())} {
  branch_.calls = calls;
  branch_.versions = versions;
  branch_.watched = watched;
  branch_.lossless = world.config().lossless;
  branch_.activations.resize(accounts_);
  std::vector<EntityType> local;
  for (const HostedType& type : world.config().types) {
    branch_.types.push_back(draw_account_type(type, branch_));
    if (type.attached) continue;
    local.emplace_back(branch_.types.back()).create = [this](const Context& context) {
      return make_local_account(branch_, context);
    };
  }
  world.replace_workload(std::move(local));
  world.database().observe([this](const store::Fence& fence, const store::EntityWrite& write) {
    if (subscribers_) subscribers_->audit().landed(fence.type, write);
    if (is_of_bank(fence)) branch_.books.landed(write);
    if (fence.type == wire::kEnqueue) stored_.landed(write);
  });
  call_later();
  if (watched) watchers_.emplace(world, branch_, accounts_);
}

void Bank::add_worker() {
  const WorldConfig& config = world_.config();
  world_.add_worker(
      std::make_unique<DurableWorker>(world_.next_worker(), branch_, config.types, config.breaks));
}

void Bank::start_releases() {
  branch_.releases.emplace();
  add_canary_soon();
}

// A release that the cluster saw first would count as the earlier one.
void Bank::add_canary_soon() {
  world_.after(milliseconds(branch_.random.below(1000)), [this] {
    const auto attached = std::ranges::count(world_.config().types, true, &HostedType::attached);
    if (std::ssize(branch_.releases->served_types) < attached) return add_canary_soon();
    branch_.has_canary = true;
    add_worker();
  });
}

void Bank::start_refusals() {
  branch_.refusals = true;
  world_.database().refuse_if([this](const store::Fence& fence, const store::EntityWrite& write) {
    if (!is_of_bank(fence) || !branch_.books.refuses(write)) return false;
    refused_.insert(Books::account_of(write.id));
    return true;
  });
}

std::function<void()> Bank::detach_standby() {
  branch_.books.expect_rollbacks();
  return [this, data = world_.database().data().detach_standby(),
          books = branch_.books.detach_standby(), stored = stored_.detach_standby(),
          mirrored = subscribers_ ? subscribers_->audit().detach_standby() : nullptr] {
    data();
    books();
    stored();
    if (mirrored) mirrored();
    old_leases_end_ = world_.now() + world_.config().data.store.lease_time;
    for (auto& [key, attempt] : open_) {
      attempt.floor = 0;
      attempt.may_read_lost = true;
    }
  };
}

void Bank::plan_failovers(Duration until) {
  branch_.books.expect_rollbacks();
  Random& random = branch_.random;
  for (Duration at{};;) {
    at += milliseconds(random.between(100, 3000));
    const Duration lag = milliseconds(random.below(8U << random.below(9)));
    if (at + lag >= until) return;
    world_.after(at, [this, lag] { world_.after(lag, detach_standby()); });
    at += lag;
  }
}

void Bank::call_later() {
  const auto pace = static_cast<std::uint64_t>(world_.config().workload.pace.count());
  world_.after(Duration(branch_.random.below(pace)), [this] {
    // The asks of a killed process never end.
    std::erase_if(open_, [this](const auto& entry) {
      const Attempt& attempt = entry.second;
      if (attempt.via->caller() != kNoNode) return false;
      if (branch_.books.request(attempt.request).retried) retries_.push_back(attempt);
      return true;
    });
    // Needless passes would hide a node that forgets to wake up.
    if (!branch_.quiet || !retries_.empty()) {
      const std::uint64_t pick = branch_.random.next();
      world_.call_from(pick, [this, pick](CancellingCaller& via) { call({via, pick}); });
    }
    call_later();
  });
}

void Bank::call(Origin from) {
  Random& random = branch_.random;
  // A few at a time, or an outage would cost a flood of them.
  const auto end = retries_.begin() + std::min<std::ptrdiff_t>(std::ssize(retries_), 6);
  const std::vector<Attempt> due(retries_.begin(), end);
  retries_.erase(retries_.begin(), end);
  for (const Attempt& attempt : due) send(from, attempt);
  if (branch_.quiet) return;
  const std::size_t account = any_account();
  for (auto left = random.between(1, random.chance(0.05) ? 10 : 2); left > 0; --left) {
    const std::size_t request = branch_.books.add(draw_request(account));
    send(from, {request});
    if (branch_.calls && random.chance(0.3)) duplicate_soon(request);
  }
  if (enqueues_) enqueue_some(from);
}

// Several floods in a row make the nodes delay their deliveries.
void Bank::enqueue_some(Origin from) {
  Random& random = branch_.random;
  floods_left_ = random.chance(0.005) ? 3 : std::max(0, floods_left_ - 1);
  const bool floods = floods_left_ > 0;
  const std::size_t account = floods ? 0 : any_account();
  if (stored_.is_held_back(account)) return;
  for (auto left = floods ? 48 : random.below(4); left > 0; --left) {
    send(from, {branch_.books.add({.kind = BankRequest::Kind::transfer,
                                   .account = account,
                                   .peer = any_account(),
                                   .amount = 1,
                                   .credits = random.chance(0.2) ? 1U : 0U,
                                   .waits = random.chance(floods ? 0 : 0.1),
                                   .retried = random.chance(floods ? 0.05 : 0.4),
                                   .enqueued = true})});
  }
}

std::size_t Bank::any_account() {
  return branch_.random.below(branch_.random.chance(0.4) ? (accounts_ + 3) / 4 : accounts_);
}

BankRequest Bank::draw_request(std::size_t account) {
  Random& random = branch_.random;
  BankRequest request{.account = account, .peer = any_account(), .waits = random.chance(0.2)};
  if (random.chance(0.08)) request.ending = static_cast<BankRequest::Ending>(random.between(1, 2));
  if (branch_.calls && random.chance(0.1)) {
    request.ending = BankRequest::Ending::rejects;
    request.early = random.chance(0.5);
  }
  if (random.chance(0.35)) return request;
  request.retried = random.chance(0.4);
  if (random.chance(0.8)) {
    request.kind = BankRequest::Kind::transfer;
    request.amount = static_cast<std::int64_t>(random.between(1, 1000));
    request.credits = random.chance(0.15) ? 3 : 1;
    request.poison = random.chance(0.03);
    if (branch_.refusals)
      request.poison = branch_.may_be_refused(request.peer) && random.chance(0.08);
    request.unstorable = branch_.may_be_refused(account) && random.chance(0.08);
    return request;
  }
  request.kind = random.chance(0.8) ? BankRequest::Kind::remind : BankRequest::Kind::cancel;
  request.reminder = random.chance(0.5) ? "rent" : "interest";
  request.delay = milliseconds(random.between(1, 4U << random.below(12)));
  request.periodic = random.chance(0.25);
  return request;
}

std::string Bank::headers_of(std::size_t number) {
  const BankRequest& request = branch_.books.request(number);
  if (!request.has_operation()) return {};
  std::string id = std::to_string(number);
  if (!attempted_slots_ || request.enqueued) return wire::with_operation({}, id);
  id.insert(0, wire::kSlotIdMarker).resize(wire::kSlotIdBytes);
  const std::string headers = wire::with_keep(wire::with_operation({}, id), 600'000);
  return attempted_slots_->insert(number).second ? headers : wire::with_repeat(headers);
}

void Bank::send(Origin from, Attempt attempt) {
  CancellingCaller& via = from.caller;
  const BankRequest& request = branch_.books.request(attempt.request);
  const std::string id = Books::id_of(request.account);
  const std::string payload(pack(PostingValue{attempt.request, 0}));
  const std::string headers = headers_of(attempt.request);
  Outgoing message{branch_.type_of(request.account).name, id, method_of(request), payload, headers};
  branch_.books.attempted(attempt.request);
  std::string wrapped;
  if (request.enqueued) {
    message.payload = wrapped = wire::packed(wire::EnqueueRequest{message.type, payload});
    message.type = wire::kEnqueue;
    stored_.sent(attempt.request, via.caller());
  } else if (!request.retried && branch_.random.chance(0.1)) {
    const Status told = via.tell(message);
    if (!told) branch_.books.denied(attempt.request, told.message());
    return;
  }
  if (++attempt.tries == 2) branch_.ledger.count("operations_retried");
  attempt.via = &via;
  attempt.may_read_lost =
      world_.now() < old_leases_end_ &&
      branch_.type_of(request.account).options.durability.reads == Reads::leased;
  attempt.floor = attempt.may_read_lost ? 0 : branch_.books.revision(request.account);
  // Short timeouts strike between the handler and its commit.
  milliseconds timeout(attempt.tries > 2 ? 3000 : 2 << (2 * branch_.random.below(7)));
  attempt.patient = attempt.patient || !request.retried;
  attempt.cancelled_at = kNever;
  if (branch_.lossless && attempt.patient) timeout = std::chrono::seconds(20);
  const bool cancels = branch_.calls && attempt.tries <= 2 && !branch_.quiet &&
                       branch_.random.chance(request.waits ? 0.4 : 0.15);
  const std::uint64_t key = ++attempts_;
  note(request,
       "ask " + std::to_string(key) + " is for request " + std::to_string(attempt.request));
  open_.emplace(key, std::move(attempt));
  const std::uint64_t ask =
      via.open_ask(message, timeout, [this, key](const ReplyView& reply) { ended(key, reply); });
  if (cancels) cancel_soon(from.pick, key, ask);
}

// Other callers send the same read or operation, mostly while the first is still open.
void Bank::duplicate_soon(std::size_t request) {
  const bool reads = branch_.books.request(request).kind == BankRequest::Kind::read;
  if (!reads && !branch_.books.request(request).retried) return;
  for (auto left = branch_.random.between(1, reads ? 3 : 2); left > 0; --left) {
    const std::uint64_t pick = branch_.random.next();
    world_.after(moment(), [this, request, pick] {
      world_.call_from(pick, [this, request, pick](CancellingCaller& via) {
        send({via, pick}, {.request = request, .patient = true});
      });
    });
  }
}

void Bank::cancel_soon(std::uint64_t pick, std::uint64_t key, std::uint64_t ask) {
  const auto cancel = [this, key, ask](CancellingCaller& via) {
    const auto found = open_.find(key);
    if (found == open_.end() || found->second.via != &via) return;
    found->second.cancelled_at = world_.now();
    branch_.books.cancelled(found->second.request);
    const BankRequest& request = branch_.books.request(found->second.request);
    note(request, "ask " + std::to_string(key) + " is cancelled");
    const std::string_view type = branch_.type_of(request.account).name;
    via.cancel(ask, request.enqueued ? wire::kEnqueue : type, Books::id_of(request.account));
  };
  world_.after(moment(), [this, key, pick, cancel] {
    if (open_.contains(key)) world_.call_from(pick, cancel);
  });
}

// From less than one hop to more than a handler and its commit.
Duration Bank::moment() {
  return std::chrono::microseconds(branch_.random.below(500U << branch_.random.below(8)));
}

void Bank::note(const BankRequest& request, const std::string& what) {
  branch_.ledger.note(static_cast<std::uint32_t>(request.account), what);
}

void Bank::ended(std::uint64_t key, const ReplyView& reply) {
  auto entry = open_.extract(key);
  if (entry.empty()) return branch_.ledger.fail("an ask of the bank ended twice");
  const Attempt& attempt = entry.mapped();
  const BankRequest& request = branch_.books.request(attempt.request);
  if (branch_.lossless && attempt.cancelled_at < world_.now())
    branch_.ledger.fail("ask " + std::to_string(key) + " outlasted its cancellation");
  if (reply.error == Errc::rejected) {
    branch_.books.was_rejected(attempt.request, attempt.floor, reply);
    return repeat_later(attempt);
  }
  if (!reply.ok()) return failed(attempt, reply);
  if (request.enqueued) {
    stored_.acknowledged(attempt.request);
    return repeat_later(attempt);
  }
  const Result<std::size_t> posting = unpack<std::size_t>(reply.payload);
  if (!posting || request.ending != BankRequest::Ending::replies) {
    return branch_.ledger.fail("request " + std::to_string(attempt.request) + " has a wrong reply");
  }
  if (request.kind == BankRequest::Kind::read) {
    const Reads reads = branch_.type_of(request.account).options.durability.reads;
    branch_.ledger.count(reads == Reads::leased ? "leased_reads" : "checked_reads");
    branch_.books.read_answered(attempt.request);
    if (branch_.books.posting(*posting).lost && !attempt.may_read_lost)
      branch_.ledger.fail("p" + std::to_string(*posting) +
                          " was lost in a failover, but is still read");
    return branch_.books.was_read(request.account, attempt.floor, *posting);
  }
  branch_.books.acknowledged(attempt.request, *posting);
  if (request.cancelled) branch_.ledger.count("answers_despite_cancel");
  repeat_later(attempt);
}

// As if the reply had been lost, and the caller had noticed much later.
void Bank::repeat_later(const Attempt& attempt) {
  const BankRequest& request = branch_.books.request(attempt.request);
  if (!request.retried || branch_.quiet || !branch_.random.chance(0.2)) return;
  world_.after(milliseconds(1 << branch_.random.below(13)),
               [this, attempt] { retries_.push_back(attempt); });
}

void Bank::failed(Attempt attempt, const ReplyView& reply) {
  const BankRequest& request = branch_.books.request(attempt.request);
  attempt.last_error = Status(reply.error, std::string(reply.text)).message();
  const auto account = static_cast<std::uint32_t>(request.account);
  const std::string what = "request " + std::to_string(attempt.request) + ": " + attempt.last_error;
  note(request, what);
  const ErrorInfo& info = error_info(reply.error);
  if (!info.may_have_happened) branch_.books.denied(attempt.request, attempt.last_error);
  if (reply.error == Errc::store_unavailable) branch_.ledger.count("store_errors");
  if (reply.error == Errc::mailbox_full && request.enqueued) stored_.refused(attempt.request);
  const bool by_handler =
      reply.error == Errc::handler_failed || reply.error == Errc::invalid_argument;
  const bool fails = request.ending == BankRequest::Ending::throws ||
                     request.ending == BankRequest::Ending::refuses;
  if (by_handler && fails) return;
  if (reply.error == Errc::invalid_argument && request.unstorable)
    return branch_.ledger.count("refused_requests");
  if (refused_.contains(request.account) && info.retry != Retry::no &&
      reply.text.starts_with("the database refused")) {
    branch_.ledger.count("refused_bystanders");
  } else if (reply.error == Errc::cancelled && attempt.cancelled_at != kNever) {
    branch_.ledger.count("cancelled_asks");
    attempt.patient = true;
  } else if (reply.error == Errc::unknown_outcome && request.has_operation() &&
             reply.text.starts_with("the first attempt")) {
    branch_.ledger.count("repeats_sent_back");  // it joined a turn that was skipped or cancelled
  } else if (reply.error == Errc::recovery_failed && branch_.versions && !branch_.lossless) {
    branch_.ledger.count("unknown_versions");  // its node has restarted, and seen no newer worker
  } else if (info.retry == Retry::no && reply.error != Errc::stopped) {
    branch_.ledger.fail(account, "gave a final error to " + what);
  } else if (branch_.lossless && attempt.patient && !is_full(reply.error)) {
    branch_.ledger.fail(account, "failed without a fault, " + what);
  }
  if (request.retried) retries_.push_back(std::move(attempt));
}

std::string Bank::unfinished() const {
  if (!retries_.empty() || !open_.empty()) {
    const Attempt& attempt = retries_.empty() ? open_.begin()->second : retries_.front();
    return "request " + std::to_string(attempt.request) + " to " +
           Books::id_of(branch_.books.request(attempt.request).account) +
           " is not answered: " + attempt.last_error;
  }
  if (std::string why = branch_.books.unfinished(); !why.empty()) return why;
  if (std::string why = stored_.unfinished(); !why.empty()) return why;
  if (std::string why = watchers_ ? watchers_->behind() : ""; !why.empty()) return why;
  if (std::string why = followers_ ? followers_->behind() : ""; !why.empty()) return why;
  if (std::string why = subscribers_ ? subscribers_->audit().unfinished() : ""; !why.empty())
    return why;
  if (std::string why = undrained_store(); !why.empty()) return why;
  for (int i = 0; i < world_.machines(); ++i) {
    const Node& node = world_.node(i);
    if (!node.running()) return node.name + " is not running";
    const auto counters = node.data().inspect().status().counters;
    for (const char* name :
         {"uncommitted", "uncommitted_bytes", "outbox_messages", "outbox_bytes"}) {
      if (counters.at(name) != 0) return node.name + " still has " + name;
    }
    const auto queued = counters.find("enqueued_bytes");
    if (queued != counters.end() && queued->second != 0)
      return node.name + " still has stored tells";
  }
  return {};
}

std::string Bank::undrained_store() const {
  for (const auto& [name, type] : world_.database().data().types()) {
    for (const std::string& id : type.scheduled) {
      if (has_stored_work(type.entities.at(id)))
        return id + " still has a stored outbox message or reminder";
    }
    // An owner reads the ids once, so it misses those that the other side of a split adds later.
    // A failover may likewise bring back an id that was forgotten.
    if (world_.config().false_refusals || branch_.books.rolled_back()) continue;
    for (const auto& [shard, ids] : type.remembered) {
      for (const std::string& id : ids) {
        if (branch_.activations[Books::account_of(id)] == 0) return id + " is not restarted";
      }
    }
  }
  return {};
}

void Bank::audit() {
  if (watchers_) watchers_->close();
  if (followers_) followers_->close();
  stored_.check_order();
  std::int64_t total = 0;
  for (std::size_t account = 0; account < accounts_; ++account) {
    const store::EntityKey key{branch_.type_of(account).name, Books::id_of(account)};
    total += branch_.books.stored_balance(account, world_.database().data().load({key}).front());
    retries_.push_back({branch_.books.add({.account = account, .retried = true}), nullptr, 2});
  }
  if (total != 0) branch_.ledger.fail("the total has changed by " + std::to_string(total));
}

}  // namespace shardbus::sim
