#include "sim/account.hpp"

#include "sim/invented_load.hpp"

namespace shardbus::sim {

RunningHandler::RunningHandler(Branch& branch, std::string_view node, std::string_view id)
    : count_(branch.running[branch.type_of(Books::account_of(id)).name + std::string(node)]) {
  const auto limit = branch.type_of(Books::account_of(id)).options.lifecycle.max_concurrency;
  // After a fault, the handlers of discarded activations may still be running.
  if (++count_ < limit || limit == 0 || !branch.lossless) return;
  branch.ledger.count("handlers_at_limit");
  if (count_ > limit) branch.ledger.fail(std::string(id) + " runs beyond max_concurrency");
}

MethodOptions options_of(const EntityType& type, std::string_view method) {
  const auto found = std::ranges::find(type.methods, method, &MethodOptions::name);
  return found == type.methods.end() ? MethodOptions{} : *found;
}

Account::Account(Branch& branch, std::string_view id)
    : branch_(branch), books_(branch.books), account_(Books::account_of(id)) {
  ++branch_.activations[account_];
}

Account::~Account() {
  --branch_.activations[account_];
}

Account::Answer Account::handle(Effects& effects, std::string_view method,
                                std::string_view payload) {
  books_.check_state(account_, state_, effects.revision());
  const auto [number, part] = unpack<PostingValue>(payload).value();
  if (method == "write" || method == "read") {
    // The rest of its round must then not overtake it.
    if (branch_.versions && books_.request(number).enqueued && branch_.random.chance(0.1))
      return {Errc::handler_failed, "for now"};
    const Wait none{number, state_};
    change(effects, number);
    return finish(none, false);
  }
  if (method == "ring") {
    ring(effects, number);
    return {};
  }
  books_.escaped("a message", number);
  if (method == "poison" && branch_.refusals) {
    post(effects, {.kind = Posting::Kind::credit, .cause = number, .unstorable = true});
    return {};
  }
  if (method == "poison" && branch_.calls && number % 2 == 0)
    return {Errc::rejected, "poison", std::string(pack(number))};
  if (method == "poison") return {Errc::handler_failed, "poison"};
  if (method == "credit" || method == kNewCredit) {
    if (branch_.versions && options_of(branch_.type_of(account_), method).batch == 0 &&
        branch_.random.chance(0.1)) {
      branch_.ledger.count("redeliveries");
      return {Errc::handler_failed, "for now"};
    }
    const std::int64_t amount = books_.request(books_.posting(number).cause).amount;
    post(effects, {.kind = Posting::Kind::credit,
                   .cause = number,
                   .part = static_cast<std::size_t>(part),
                   .change = amount});
    // A handler that is written for tells need not answer.
    if (number % 2 == 0) return {};
  }
  return reply();
}

// The changes come before the wait, so that a commit or move meanwhile could pick them up.
Account::Wait Account::begin(Effects& effects, std::string_view payload) {
  books_.check_state(account_, state_, effects.revision());
  Wait wait{unpack<PostingValue>(payload).value().first, state_};
  change(effects, wait.request);
  if (wait.request % 3 != 0) wait.sleep = milliseconds(branch_.random.below(30));
  const std::size_t peer = books_.request(wait.request).peer;
  if (peer > account_) wait.peer = peer;  // so that there are no cycles
  return wait;
}

Account::Answer Account::finish(const Wait& wait, bool signalled) {
  const BankRequest& request = books_.request(wait.request);
  if (signalled && !request.cancelled)
    branch_.ledger.fail("request " + std::to_string(wait.request) +
                        " is signalled, but not cancelled");
  if (signalled && branch_.random.chance(0.7)) {  // a handler may also ignore the signal
    if (state_ != wait.before) books_.abandon(state_.first);
    return {Errc::cancelled, "as signalled"};
  }
  const BankRequest::Ending ending = request.ending;
  if (ending == BankRequest::Ending::replies) return reply();
  if (ending == BankRequest::Ending::rejects) {
    return {Errc::rejected, Books::rejection_name(wait.request),
            books_.reject(wait.request, wait.before.first)};
  }
  branch_.ledger.count("failed_handlers");
  const bool throws = ending == BankRequest::Ending::throws;
  return {throws ? Errc::handler_failed : Errc::invalid_argument, "as requested"};
}

void Account::load(std::string_view state) {
  branch_.ledger.count("states_loaded");
  state_ = unpack<PostingValue>(state).value();
}

void Account::apply(std::string_view event) {
  const auto [number, amount] = unpack<PostingValue>(event).value();
  if (books_.posting(number).committed) branch_.ledger.count("events_replayed");
  if (books_.posting(number).parent != state_.first) {
    branch_.ledger.fail("event p" + std::to_string(number) + " is applied out of order");
  }
  state_ = {number, state_.second + amount};
}

void Account::post(Effects& effects, Posting posting) {
  posting.account = account_;
  posting.parent = state_.first;
  const PostingValue event{books_.post(posting), posting.change};
  if (branch_.type_of(account_).options.persistence == Persistence::events) {
    effects.emit(event);
  } else {
    state_ = {event.first, state_.second + event.second};
  }
  if (branch_.random.chance(0.03)) {
    branch_.ledger.count("passivations");
    effects.passivate();
  }
}

void Account::change(Effects& effects, std::size_t number) {
  const BankRequest& request = books_.request(number);
  if (request.kind == BankRequest::Kind::read) return books_.read_runs(number);
  if (request.early) return;
  const auto credits = static_cast<std::int64_t>(request.credits);
  post(effects,
       {.cause = number, .change = -request.amount * credits, .unstorable = request.unstorable});
  if (request.poison) effects.tell(request.peer, "poison", {state_.first, 0});
  for (std::int64_t part = 0; part < credits; ++part)
    effects.tell(request.peer, "credit", {state_.first, part});
  if (request.kind == BankRequest::Kind::cancel) effects.cancel_reminder(request.reminder);
  if (request.kind == BankRequest::Kind::remind) effects.set_reminder(request, state_);
}

void Account::ring(Effects& effects, std::size_t setting) {
  const BankRequest& request = books_.request(books_.posting(setting).cause);
  const bool last = !request.periodic || branch_.quiet || branch_.random.chance(0.3);
  if (last && request.periodic) effects.cancel_reminder(request.reminder);
  post(effects,
       {.kind = last ? Posting::Kind::last_reminder : Posting::Kind::reminder, .cause = setting});
}

std::string_view method_of(const BankRequest& request) {
  if (request.kind == BankRequest::Kind::read) return request.waits ? "slow_read" : "read";
  return request.waits ? "slow_write" : "write";
}

EntityType draw_account_type(const HostedType& hosted, Branch& branch) {
  Random& random = branch.random;
  EntityType type;
  type.name = hosted.name;
  type.hooks = random.chance(0.3);
  const auto reads =
      random.chance(0.7) || branch.watched ? MethodAccess::read_only : MethodAccess::exclusive;
  type.methods = {{"slow_write", MethodAccess::exclusive, 0, true}, {"slow_read", reads, 0, true}};
  if (reads == MethodAccess::read_only) {
    type.methods.insert(type.methods.end(), {{"read", reads}, {"audit", reads}});
  }
  // With states, a batch is one revision, and the books count one for each posting.
  if (hosted.placement.persistence == Persistence::events && random.chance(0.4)) {
    type.methods.push_back({"credit", MethodAccess::exclusive, 4, true});
  }
  TypeOptions& options = type.options;
  options.shard_count = hosted.shard_count;
  copy_placement(hosted, options);
  options.persistence = hosted.placement.persistence;
  if (hosted.placement.strict) options.consistency = Consistency::strict;
  options.remember = random.chance(0.25);
  if (random.chance(0.4)) options.durability.reads = Reads::leased;
  options.durability.snapshot_every = static_cast<std::uint32_t>(random.below(12));
  options.durability.keep_events = static_cast<std::int64_t>(random.below(4)) - 1;
  LifecycleOptions& lifecycle = options.lifecycle;
  if (random.chance(0.4)) lifecycle.idle_timeout = milliseconds(random.between(10, 600));
  if (random.chance(0.3)) lifecycle.max_active = static_cast<std::uint32_t>(random.between(1, 4));
  // Repeats then have to be found in the store.
  if (random.chance(0.3)) lifecycle.operation_window = 64;
  if (random.chance(0.2)) lifecycle.on_failure = OnFailure::restart;
  lifecycle.restart_backoff = milliseconds(5);
  lifecycle.restart_backoff_max = milliseconds(50);
  if (branch.versions)
    lifecycle.redelivery = {{1000, milliseconds(2), milliseconds(50)},
                            {3, milliseconds(2), milliseconds(50), "poison"}};
  if (!branch.calls) return type;
  if (random.chance(0.3))
    lifecycle.max_concurrency = static_cast<std::uint32_t>(random.between(1, 3));
  for (MethodOptions& method : type.methods) {
    method.cancellable = method.name.starts_with("slow_") && random.chance(0.8);
    method.coalesce = method.access == MethodAccess::read_only && random.chance(0.6);
  }
  return type;
}

}  // namespace shardbus::sim
