// The envelope of the `pressure` feature (PRESSURE.md).
#pragma once

#include <string>

#include "base/model/pressure.hpp"
#include "wire/codec.hpp"

namespace shardbus::wire {

inline constexpr std::uint32_t kPressureNoticesMax = 128;

// Replaces all earlier reports of the session. Levels below `high` are not reported.
struct PressureReport {
  PressureNotices notices;
};

void encode(std::string& out, const PressureReport& report);
Errc decode(const Envelope& in, PressureReport& out);

}  // namespace shardbus::wire
