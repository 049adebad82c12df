// The presets of a defined type.
#include "shardbus/define.hpp"

#include <span>

namespace shardbus::detail {

TypeOptions with_presets(TypeOptions options, Presets presets) {
  constexpr std::chrono::minutes kIdleTimeout(5);
  options.strict_state = true;
  if (options.persistence == Persistence::none) options.persistence = presets.persistence;
  // Passivation would make the cluster forget an entity that it is to remember.
  if (presets.idles && !options.remember && options.lifecycle.idle_timeout.count() == 0)
    options.lifecycle.idle_timeout = kIdleTimeout;
  return options;
}

EntityType as_defined(EntityType type, Presets presets, const DefinedIndexes& indexes,
                      std::vector<DeclaredSubscription> subscriptions) {
  TypeOutline& outline = type.create.target<DescribedFactory>()->outline;
  outline.defined = true;
  for (const auto& [names, count] : std::span(indexes.all).first(indexes.count))
    outline.indexes.emplace_back(names.begin(), names.begin() + count);
  std::erase_if(subscriptions, [](const DeclaredSubscription& one) { return one.method.empty(); });
  for (const DeclaredSubscription& one : subscriptions) {
    if (std::ranges::count(subscriptions, one.source, &DeclaredSubscription::source) == 1) continue;
    type.refusal = {Errc::invalid_argument, "it subscribes to `" + std::string(one.source) +
                                                "` twice; handle all its events in one method"};
  }
  outline.subscriptions = std::move(subscriptions);
  if (presets.persistence == Persistence::none && type.options.persistence != Persistence::none) {
    type.refusal = {Errc::invalid_argument,
                    "its definition is `in_memory`, but TypeOptions::persistence is set; remove "
                    "one of them"};
  }
  return type;
}

}  // namespace shardbus::detail
