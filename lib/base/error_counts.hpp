// Errors counted by name.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "shardbus/status.hpp"

namespace shardbus {

// Bounded by the registry, because all unknown codes share one name.
struct ErrorCounts {
  [[gnu::cold, gnu::noinline]] void add(Errc code) { ++by_name[error_info(code).name]; }

  std::map<std::string_view, std::uint64_t> by_name;
};

}  // namespace shardbus
