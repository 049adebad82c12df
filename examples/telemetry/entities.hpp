// The code of electricity meters, and of the sites that they stand in.
#pragma once

#include "api.hpp"

namespace telemetry {

struct Limits {
  std::uint64_t step_wh = 100'000;  // the most that a meter can count between two readings
};

struct Twin {
  std::string site;
  std::uint64_t counter_wh = 0;
  bool online = false;
#if TELEMETRY_RELEASE >= 2
  std::uint32_t peak_volts = 0;
  MSGPACK_DEFINE_MAP(site, counter_wh, online, peak_volts)
#else
  MSGPACK_DEFINE_MAP(site, counter_wh, online)
#endif
};

// What is known of one meter. Its state, its tell and its reminder are committed together.
struct DeviceEntity : Device {
  explicit DeviceEntity(Limits given) : limits(given) {}

  void handle(const Reading& reading, shardbus::Context& context) {
    const std::uint64_t last = state.site.empty() ? reading.counter_wh : state.counter_wh;
    if (reading.counter_wh < last || reading.counter_wh - last > limits.step_wh)
      throw shardbus::Rejected("implausible", last);
    if (reading.counter_wh > last)
      context.entity<Site>(reading.site).tell(Consumed{reading.counter_wh - last}).check();
    state.site = reading.site;
    state.counter_wh = reading.counter_wh;
    state.online = true;
#if TELEMETRY_RELEASE >= 2
    state.peak_volts = std::max(state.peak_volts, reading.volts.value_or(0));
#endif
    context.set_reminder("silence", std::chrono::minutes(15), "silence", Silence{});
  }
  void handle(const Silence& /*message*/) {
    state.online = false;
  }
#if TELEMETRY_RELEASE >= 2
  [[nodiscard]] std::uint32_t handle(const PeakVolts& /*message*/) const {
    return state.peak_volts;
  }
#endif
  [[nodiscard]] Twin view() const {
    return state;
  }

  Limits limits;
  Twin state;
};

struct SiteEntity : Site {
  using StoredEvent = Consumed;
  void apply(const Consumed& event) { state += event.wh; }

  static void handle(const Consumed& consumed, shardbus::Context& context) {
    context.emit(consumed);
  }
  [[nodiscard]] std::uint64_t handle(const Total& /*message*/) const { return state; }

#if TELEMETRY_RELEASE >= 3
  void apply(const Credited& event) {
    state -= std::min(state, event.wh);
  }
  static void handle(const Credited& credited, shardbus::Context& context) {
    context.emit(credited);
  }
#endif

  std::uint64_t state = 0;
};

inline std::vector<shardbus::EntityType> types(Limits limits = {}) {
  return {shardbus::defined_type<DeviceEntity>({.view = true}, shardbus::construct_with(limits)),
          shardbus::defined_type<SiteEntity>()};
}

}  // namespace telemetry
