#include "runtime/subscriptions/removal.hpp"

namespace shardbus::subscription {
namespace {

Status still_declared(const Key& key) {
  return {Errc::invalid_argument, "a running release of " + key.first +
                                      " declares it; deploy one without it first. To stop only its "
                                      "deliveries, use `pause` instead"};
}

class Removal : public std::enable_shared_from_this<Removal> {
 public:
  Removal(const Parts& parts, RegistryKeeper& keeper, Key key, RegistryKeeper::Done done)
      : parts_(parts), keeper_(keeper), key_(std::move(key)), done_(std::move(done)) {}

  // The members are asked first too, so that the usual refusals change nothing.
  void begin() { ask_members(&Removal::take_back); }

 private:
  using Step = void (Removal::*)();

  void take_back() { keeper_.store(edit(false), then(&Removal::ask_again)); }
  void ask_again() { ask_members(&Removal::finish); }
  void finish() { keeper_.change(edit(true), done_); }

  RegistryKeeper::Done then(Step next) {
    return [self = shared_from_this(), next](const Status& outcome) {
      outcome ? (*self.*next)() : self->done_(outcome);
    };
  }

  RegistryKeeper::Edit edit(bool removes) {
    return [&keeper = keeper_, key = key_, removes](Registry& registry, std::int64_t /*now_ms*/) {
      Subscription* const one = registry.find_live(key.first, key.second);
      if (one == nullptr) return unknown_subscription(key);
      if (keeper.declared(*one) != nullptr || (removes && one->confirmed))
        return still_declared(key);
      one->confirmed = false;
      one->removed = removes;
      return Status();
    };
  }

  void ask_members(Step next) {
    const auto outcome = std::make_shared<Status>();
    auto each = [outcome](const std::string& name, const ReplyView& reply) {
      const bool is_before_0_4 = reply.error == Errc::no_such_method;
      if (!*outcome || is_before_0_4) return;
      *outcome =
          reply.error == Errc::invalid_argument ? reply.status() : outcome_of_sync(name, reply);
    };
    parts_.ask_members(kSyncMethod, sync_request(kUnhostedAction, key_), each,
                       [outcome, go_on = then(next)] { go_on(*outcome); });
  }

  const Parts& parts_;
  RegistryKeeper& keeper_;
  const Key key_;
  const RegistryKeeper::Done done_;
};

}  // namespace

void remove_subscription(const Parts& parts, RegistryKeeper& keeper, const Key& key,
                         RegistryKeeper::Done done) {
  std::make_shared<Removal>(parts, keeper, key, std::move(done))->begin();
}

void confirm_unhosted(RegistryKeeper& keeper, const Key& key, RegistryKeeper::Done done) {
  keeper.refresh([&keeper, key, done = std::move(done)](const Status& read) {
    done(keeper.hosted().contains(key) ? still_declared(key) : read);
  });
}

}  // namespace shardbus::subscription
