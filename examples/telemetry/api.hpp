// What a caller needs: the messages, and the definitions of the two entity types.
//
// TELEMETRY_RELEASE selects a later release, to try a deployment with; see README.md.
#pragma once

#include <shardbus/define.hpp>

namespace telemetry {

// A meter reports its counter, not the difference. So a repeated reading adds nothing.
struct Reading {
  std::string site;
  std::uint64_t counter_wh = 0;
#if TELEMETRY_RELEASE >= 2
  std::optional<std::uint32_t> volts{};  // only newer meters measure it
  MSGPACK_DEFINE_MAP(site, counter_wh, volts)
#else
  MSGPACK_DEFINE_MAP(site, counter_wh)
#endif
};
struct Silence {};
struct PeakVolts {};

struct Device {
  static constexpr auto kDefinition =
      shardbus::define("device",
#if TELEMETRY_RELEASE >= 2
                       shardbus::method<PeakVolts, std::uint32_t>("peak_volts").read_only(),
#endif
                       shardbus::method<Reading>("report"), shardbus::method<Silence>("silence"));
};

struct Consumed {
  std::uint64_t wh = 0;
  MSGPACK_DEFINE_MAP(wh)
};
struct Credited {
  std::uint64_t wh = 0;
  MSGPACK_DEFINE_MAP(wh)
};
using SiteEvent = std::variant<Consumed, Credited>;
struct Total {};

struct Site {
  static constexpr auto kDefinition =
      shardbus::define("site",
#if TELEMETRY_RELEASE >= 3
                       shardbus::method<Credited>("credit"),
#endif
                       shardbus::method<Consumed>("add"),
                       shardbus::method<Total, std::uint64_t>("total").read_only());
};

}  // namespace telemetry
