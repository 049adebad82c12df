#include "sim/local_account.hpp"

#include <stdexcept>

namespace shardbus::sim {
namespace {

class LocalEffects final : public Account::Effects {
 public:
  LocalEffects(const Branch& branch, const Context& context) : branch_(branch), context_(context) {}

  [[nodiscard]] std::uint64_t revision() const override { return context_.revision(); }
  void emit(PostingValue event) override { context_.emit(event); }
  void passivate() override { context_.passivate(); }
  void tell(std::size_t account, std::string_view method, PostingValue value) override {
    const Status told = entity(account).tell(method, value);
    if (!told) throw std::runtime_error("not sent: " + told.message());
  }
  void set_reminder(const BankRequest& request, PostingValue value) override {
    if (request.periodic) {
      context_.set_periodic_reminder(request.reminder, request.delay, "ring", value);
    } else {
      context_.set_reminder(request.reminder, request.delay, "ring", value);
    }
  }
  void cancel_reminder(const std::string& name) override { context_.cancel_reminder(name); }

  [[nodiscard]] EntityRef entity(std::size_t account) const {
    return context_.entity(branch_.type_of(account).name, Books::id_of(account));
  }

 private:
  const Branch& branch_;
  const Context& context_;
};

class LocalAccount final : public Entity {
 public:
  LocalAccount(Branch& branch, std::string_view id) : branch_(branch), account_(branch, id) {}

  void handle(Delivery& delivery) override {
    const RunningHandler running(branch_, delivery.context->node(), delivery.context->id());
    LocalEffects effects(branch_, *delivery.context);
    answer(delivery, account_.handle(effects, delivery.method, delivery.payload));
  }

  Task<> run_task(Deliveries deliveries) override {
    Delivery& delivery = *deliveries.front();
    if (delivery.method == "credit") {
      if (deliveries.size() > 1) branch_.ledger.count("batches");
      for (Delivery* const one : deliveries) handle(*one);
      co_return;
    }
    const Context& context = *delivery.context;
    LocalEffects effects(branch_, context);
    const Account::Wait wait = account_.begin(effects, delivery.payload);
    const EntityType& type = branch_.type_of(Books::account_of(context.id()));
    const bool cancellable = options_of(type, delivery.method).cancellable;
    const std::stop_token stop = cancellable ? context.stop_token() : std::stop_token();
    {
      const RunningHandler running(branch_, context.node(), context.id());
      if (wait.sleep) co_await context.sleep(*wait.sleep);
    }
    if (wait.peer) {
      const std::uint64_t floor = branch_.books.safe_floor(*wait.peer);
      auto ask =
          effects.entity(*wait.peer).ask_async<std::size_t>("audit", wait.before, kAuditTimeout);
      const Result<std::size_t> seen = co_await ask;
      if (seen) {
        branch_.books.was_read(*wait.peer, floor, *seen);
        branch_.ledger.count("asks_between_accounts");
      }
    }
    if (stop.stop_requested()) branch_.ledger.count("local_signals");
    answer(delivery, account_.finish(wait, stop.stop_requested()));
  }

  Task<> run_activation_hook(Context& context) override { return hook(context); }
  Task<> run_deactivation_hook(Context& context, StopReason) override { return hook(context); }

  bool save(std::string& state) override {
    if (account_.state().first == 0) return false;
    state = pack(account_.state());
    return true;
  }
  Status load(std::string_view state) override {
    account_.load(state);
    return {};
  }
  Status apply_stored_event(std::string_view event) override {
    account_.apply(event);
    return {};
  }

 private:
  void answer(Delivery& delivery, const Account::Answer& answer) {
    if (answer.code == Errc::handler_failed) throw std::runtime_error(answer.text);
    if (answer.code != Errc::ok) {
      const Status refusal(answer.code, answer.text, answer.payload);
      // A handler may throw the other two, or answer with them.
      if (answer.code != Errc::invalid_argument && branch_.random.chance(0.5)) refusal.check();
      (void)delivery.port.answer(ReplyView::of(refusal));
    } else if (delivery.port.valid() && !answer.payload.empty()) {
      (void)delivery.port.answer({Errc::ok, {}, answer.payload});
    }
  }
  Task<> hook(Context& context) {
    if (branch_.random.chance(0.3)) co_await context.sleep(milliseconds(2));
  }

  Branch& branch_;
  Account account_;
};

}  // namespace

std::unique_ptr<Entity> make_local_account(Branch& branch, const Context& context) {
  return std::make_unique<LocalAccount>(branch, context.id());
}

}  // namespace shardbus::sim
