// Electricity meters, and the sites that they stand in.
#pragma once

#include <shardbus/shardbus.hpp>

namespace telemetry {

struct Limits {
  std::uint64_t step_wh = 100'000;  // the most that a meter can count between two readings
};

// A meter reports its counter, not the difference. So a repeated reading adds nothing.
struct Reading {
  std::string site;
  std::uint64_t counter_wh = 0;
  MSGPACK_DEFINE_MAP(site, counter_wh)
};
struct Consumed {
  std::uint64_t wh = 0;
  MSGPACK_DEFINE_MAP(wh)
};
struct Silence {};
struct Get {};

struct Twin {
  std::string site;
  std::uint64_t counter_wh = 0;
  bool online = false;
  MSGPACK_DEFINE_MAP(site, counter_wh, online)
};

// What is known of one meter. Its state, its tell and its reminder are committed together.
struct Device {
  explicit Device(Limits given) : limits(given) {}

  void handle(const Reading& reading, shardbus::Context& context) {
    const std::uint64_t last = state.site.empty() ? reading.counter_wh : state.counter_wh;
    if (reading.counter_wh < last || reading.counter_wh - last > limits.step_wh)
      throw shardbus::Rejected("implausible", last);
    if (reading.counter_wh > last)
      context.entity("site", reading.site).tell("add", Consumed{reading.counter_wh - last}).check();
    state = {reading.site, reading.counter_wh, true};
    context.set_reminder("silence", std::chrono::minutes(15), "silence", Silence{});
  }
  void handle(const Silence& /*message*/) { state.online = false; }
  [[nodiscard]] Twin view() const { return state; }

  Limits limits;
  Twin state;
};

struct Site {
  using StoredEvent = Consumed;
  void apply(const Consumed& event) { state += event.wh; }

  static void handle(const Consumed& consumed, shardbus::Context& context) {
    context.emit(consumed);
  }
  [[nodiscard]] std::uint64_t handle(const Get& /*message*/) const { return state; }

  std::uint64_t state = 0;
};

inline void host(shardbus::Node& node, Limits limits) {
  using shardbus::on;
  using shardbus::Persistence;
  node.host<Device>("device",
                    {.persistence = Persistence::state, .strict_state = true, .view = true},
                    shardbus::construct_with(limits), on<Reading>("report"), on<Silence>("silence"))
      .check();
  node.host<Site>("site", {.persistence = Persistence::events}, on<Consumed>("add"),
                  on<Get>("total").read_only())
      .check();
}

}  // namespace telemetry
