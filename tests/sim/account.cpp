#include "sim/account.hpp"

#include <stdexcept>

namespace shardbus::sim {
namespace {

class Account final : public Entity {
 public:
  Account(Branch& branch, std::string_view id)
      : branch_(branch), books_(branch.books), account_(Books::account_of(id)) {
    ++branch_.activations[account_];
  }
  ~Account() override { --branch_.activations[account_]; }

  void handle(Delivery& delivery) override {
    books_.check_state(account_, state_, delivery.context->revision());
    const auto [number, part] = unpack<PostingValue>(delivery.payload).value();
    if (delivery.method == "write" || delivery.method == "read") {
      begin(*delivery.context, number);
      return finish(delivery, books_.request(number));
    }
    if (delivery.method == "ring") return ring(*delivery.context, number);
    books_.escaped("a message", number);
    if (delivery.method == "poison") throw std::runtime_error("poison");
    if (delivery.method == "credit") {
      const std::int64_t amount = books_.request(books_.posting(number).cause).amount;
      post(*delivery.context, {.kind = Posting::Kind::credit,
                               .cause = number,
                               .part = static_cast<std::size_t>(part),
                               .change = amount});
      // A handler that is written for tells need not answer.
      if (number % 2 == 0) return;
    }
    reply(delivery);
  }

  // The changes come before the wait, so that a commit or move meanwhile could pick them up.
  Task<> run_task(Deliveries deliveries) override {
    Delivery& delivery = *deliveries.front();
    if (delivery.method == "credit") {
      if (deliveries.size() > 1) branch_.ledger.count("batches");
      for (Delivery* const one : deliveries) handle(*one);
      co_return;
    }
    const Context& context = *delivery.context;
    books_.check_state(account_, state_, context.revision());
    const std::size_t number = unpack<PostingValue>(delivery.payload).value().first;
    const BankRequest& request = books_.request(number);
    const PostingValue before = state_;
    begin(context, number);
    if (number % 3 != 0) co_await context.sleep(milliseconds(branch_.random.below(30)));
    if (request.peer > account_) {  // so that there are no cycles
      const std::uint64_t floor = books_.revision(request.peer);
      auto ask = peer_of(context, request).ask_async<std::size_t>("audit", before, kAuditTimeout);
      const Result<std::size_t> seen = co_await ask;
      if (seen) {
        books_.was_read(request.peer, floor, *seen);
        branch_.ledger.count("asks_between_accounts");
      }
    }
    finish(delivery, request);
  }

  Task<> run_activation_hook(Context& context) override { return hook(context); }
  Task<> run_deactivation_hook(Context& context, StopReason) override { return hook(context); }

  bool save(std::string& state) override {
    if (state_.first == 0) return false;
    state = pack(state_);
    return true;
  }
  Status load(std::string_view state) override {
    branch_.ledger.count("states_loaded");
    state_ = unpack<PostingValue>(state).value();
    return {};
  }
  Status apply_stored_event(std::string_view event) override {
    const auto [number, change] = unpack<PostingValue>(event).value();
    if (books_.posting(number).committed) branch_.ledger.count("events_replayed");
    if (books_.posting(number).parent != state_.first) {
      branch_.ledger.fail("event p" + std::to_string(number) + " is applied out of order");
    }
    state_ = {number, state_.second + change};
    return {};
  }

 private:
  static constexpr milliseconds kAuditTimeout{500};

  void post(const Context& context, Posting posting) {
    posting.account = account_;
    posting.parent = state_.first;
    const PostingValue event{books_.post(posting), posting.change};
    if (branch_.type_of(account_).options.persistence == Persistence::events) {
      context.emit(event);
    } else {
      state_ = {event.first, state_.second + event.second};
    }
    if (branch_.random.chance(0.03)) {
      branch_.ledger.count("passivations");
      context.passivate();
    }
  }

  void begin(const Context& context, std::size_t number) {
    const BankRequest& request = books_.request(number);
    if (request.kind == BankRequest::Kind::read) return;
    const auto credits = static_cast<std::int64_t>(request.credits);
    post(context, {.cause = number, .change = -request.amount * credits});
    const auto tell = [&](std::string_view method, std::int64_t part) {
      const Status told = peer_of(context, request).tell(method, PostingValue{state_.first, part});
      if (!told) throw std::runtime_error("not sent: " + told.message());
    };
    if (request.poison) tell("poison", 0);
    for (std::int64_t part = 0; part < credits; ++part) tell("credit", part);
    if (request.kind == BankRequest::Kind::cancel) context.cancel_reminder(request.reminder);
    if (request.kind != BankRequest::Kind::remind) return;
    if (request.periodic) {
      context.set_periodic_reminder(request.reminder, request.delay, "ring", state_);
    } else {
      context.set_reminder(request.reminder, request.delay, "ring", state_);
    }
  }

  void finish(Delivery& delivery, const BankRequest& request) {
    if (request.ending == BankRequest::Ending::replies) return reply(delivery);
    branch_.ledger.count("failed_handlers");
    if (request.ending == BankRequest::Ending::throws) throw std::runtime_error("as requested");
    (void)delivery.port.fail(Errc::invalid_argument, "as requested");
  }

  void ring(const Context& context, std::size_t setting) {
    const BankRequest& request = books_.request(books_.posting(setting).cause);
    const bool last = !request.periodic || branch_.quiet || branch_.random.chance(0.3);
    if (last && request.periodic) context.cancel_reminder(request.reminder);
    post(context,
         {.kind = last ? Posting::Kind::last_reminder : Posting::Kind::reminder, .cause = setting});
  }

  void reply(Delivery& delivery) const {
    if (delivery.port.valid()) (void)delivery.port.answer({Errc::ok, {}, pack(state_.first)});
  }
  [[nodiscard]] EntityRef peer_of(const Context& context, const BankRequest& request) const {
    return context.entity(branch_.type_of(request.peer).name, Books::id_of(request.peer));
  }
  Task<> hook(Context& context) {
    if (branch_.random.chance(0.3)) co_await context.sleep(milliseconds(2));
  }

  Branch& branch_;
  Books& books_;
  std::size_t account_;
  PostingValue state_;
};

}  // namespace

std::string_view method_of(const BankRequest& request) {
  if (request.kind == BankRequest::Kind::read) return request.waits ? "slow_read" : "read";
  return request.waits ? "slow_write" : "write";
}

EntityType draw_account_type(const HostedType& hosted, Branch& branch) {
  Random& random = branch.random;
  EntityType type;
  type.name = hosted.name;
  type.create = [&branch](const Context& context) {
    return std::make_unique<Account>(branch, context.id());
  };
  type.hooks = random.chance(0.3);
  const auto reads = random.chance(0.7) ? MethodAccess::read_only : MethodAccess::exclusive;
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
  return type;
}

}  // namespace shardbus::sim
