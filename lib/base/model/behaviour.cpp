#include "base/model/behaviour.hpp"

#include <set>
#include "shardbus/description.hpp"
#include "shardbus/entity.hpp"
#include "shardbus/port_wait.hpp"

namespace shardbus {
namespace {

// The layout of the option structs is fixed by released programs, so the factory carries this one.
struct FactoryWithPortWait {
  std::unique_ptr<Entity> operator()(const Context& context) const { return create(context); }

  decltype(EntityType::create) create;
  std::chrono::milliseconds wait;
};

auto& inner_factory(auto& type) {
  auto* const described = type.create.template target<detail::DescribedFactory>();
  return described != nullptr ? described->create : type.create;
}

}  // namespace

EntityType with_port_wait(EntityType type, std::chrono::milliseconds wait) {
  if (auto& create = inner_factory(type)) create = FactoryWithPortWait{std::move(create), wait};
  return type;
}

std::unique_ptr<Entity> detail::DescribedFactory::operator()(const Context& context) const {
  return create(context);
}

Behaviour behaviour_of(const EntityType& type) {
  const TypeOptions& options = type.options;
  Behaviour behaviour{options.lifecycle,
                      options.mailbox_messages,
                      type.methods,
                      type.hooks,
                      options.persistence,
                      options.durability,
                      options.remember,
                      0,
                      {},
                      options.view};
  if (const auto* const described = type.create.target<detail::DescribedFactory>()) {
    behaviour.version = options.durability.version;
    behaviour.handlers = described->methods;
    behaviour.description = described->description;
  }
  if (const auto* const declared = inner_factory(type).target<FactoryWithPortWait>())
    behaviour.port_wait = declared->wait;
  return behaviour;
}

std::string roles_of(const EntityType& type) {
  std::set<std::string> roles(type.options.roles.begin(), type.options.roles.end());
  roles.insert(type.options.role);
  std::string joined;
  for (const std::string& role : roles) joined += (joined.empty() ? "" : ",") + role;
  return joined;
}

Status check_behaviour(const Behaviour& behaviour) {
  struct Range {
    std::string name;
    std::int64_t value, low, high;
  };
  const LifecycleOptions& options = behaviour.lifecycle;
  const std::int64_t year = kLongestDelay.count();
  std::vector<Range> ranges{{"mailbox_messages", behaviour.mailbox_messages, 1, 1'000'000},
                            {"idle_timeout ms", options.idle_timeout.count(), 0, year},
                            {"restart_backoff ms", options.restart_backoff.count(), 0, year},
                            {"restart_backoff_max ms", options.restart_backoff_max.count(),
                             options.restart_backoff.count(), year},
                            {"slow_handler ms", options.slow_handler.count(), 0, year},
                            {"operation_window", options.operation_window, 1, 10'000'000},
                            {"max_concurrency", options.max_concurrency, 0, 1'000'000},
                            {"keep_events", behaviour.durability.keep_events, -1, INT64_MAX},
                            {"number of singletons", std::ssize(options.singletons), 0, 256}};
  for (const std::string& id : options.singletons) {
    ranges.push_back({"length of a singleton's id", std::ssize(id), 0, 256});
  }
  for (const Redelivery& policy : options.redelivery) {
    ranges.push_back({"max_attempts of a redelivery", policy.max_attempts, 1, 1'000'000});
    ranges.push_back({"backoff ms of a redelivery", policy.backoff.count(), 0, year});
    ranges.push_back({"max_backoff ms of a redelivery", policy.max_backoff.count(), 0, year});
  }
  const std::string& hook = options.on_dead_letter;
  ranges.push_back({"length of on_dead_letter", std::ssize(hook), 0, 128});
  if (!hook.empty() && behaviour.persistence == Persistence::none) {
    return {Errc::invalid_argument,
            "on_dead_letter is " + hook +
                ", but only a durable type has dead letters; set persistence"};
  }
  if (behaviour.port_wait) {
    if (behaviour.persistence == Persistence::none)
      return {Errc::invalid_argument, "only a durable type can have a port_wait; set persistence"};
    ranges.push_back({"port_wait ms", behaviour.port_wait->count(), 0, year});
  }
  if (behaviour.view && behaviour.persistence == Persistence::none)
    return {Errc::invalid_argument, "only a durable type can have a view; set persistence"};
  for (const MethodOptions& method : behaviour.methods) {
    if (method.name.starts_with('$')) {
      return {Errc::invalid_argument, "method " + method.name + " has a reserved name; drop the $"};
    }
    if (method.access == MethodAccess::reentrant && behaviour.persistence != Persistence::none) {
      return {Errc::invalid_argument, "method " + method.name +
                                          " is reentrant, so it could commit half of another "
                                          "handler's changes; make it exclusive or read-only"};
    }
    if (method.coalesce && (method.access != MethodAccess::read_only || method.batch > 0)) {
      return {
          Errc::invalid_argument,
          "method " + method.name + " cannot be coalesced; make it read-only and without a batch"};
    }
    if (method.batch > 0) ranges.push_back({"batch of " + method.name, method.batch, 1, 10'000});
  }
  for (const Range& range : ranges) {
    if (range.value >= range.low && range.value <= range.high) continue;
    return {Errc::invalid_argument, range.name + " is " + std::to_string(range.value) +
                                        "; allowed: " + std::to_string(range.low) + " to " +
                                        std::to_string(range.high)};
  }
  return {};
}

}  // namespace shardbus
