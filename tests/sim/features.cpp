#include "sim/features.hpp"

#include "sim/increments.hpp"

namespace shardbus::sim {

Features draw_features(Random& random) {
  Features features;
  features.waits = random.chance(0.7);
  features.cycles = features.waits && random.chance(0.25);
  features.passivation = random.chance(0.5);
  features.timers = random.chance(0.6);
  features.behaviour.hooks = random.chance(0.5);
  if (features.waits) {
    features.behaviour.methods = {{std::string(kWait), MethodAccess::exclusive, 0, true},
                                  {std::string(kIncrement), MethodAccess::exclusive, 0, true},
                                  {std::string(kBulk), MethodAccess::exclusive, 5, true}};
  }
  if (!features.passivation) return features;
  LifecycleOptions& options = features.behaviour.lifecycle;
  if (random.chance(0.6)) options.idle_timeout = milliseconds(random.between(10, 600));
  if (random.chance(0.5)) options.max_active = static_cast<std::uint32_t>(random.between(1, 5));
  if (random.chance(0.5)) options.eviction = Eviction::segmented_lru;
  return features;
}

}  // namespace shardbus::sim
