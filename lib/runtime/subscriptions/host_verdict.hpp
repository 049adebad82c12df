// Whether a host may be told that it has started.
#pragma once

#include <cstdint>
#include <string>

namespace shardbus::runtime {

struct HostVerdict {
  // `wait` turns into one of the others within seconds. A refusal may pass too.
  enum class Kind : std::uint8_t { accept, wait, refuse };

  Kind kind = Kind::accept;
  std::string why{};  // empty if it is accepted
};

}  // namespace shardbus::runtime
