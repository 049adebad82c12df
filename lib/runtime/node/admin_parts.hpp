// Administrative results that exceed a frame, kept until the asker has fetched their parts.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "shardbus/status.hpp"

namespace shardbus::runtime {

// Both calls give a reply's payload. A result is kept rather than read again for each part, because
// a busy entity changes between two reads.
class AdminParts {
 public:
  std::string first(Time now, std::string result);
  // Errors: decode_failed, overloaded (the result is no longer kept), invalid_argument.
  Result<std::string> next(Time now, std::string_view payload);

 private:
  struct Kept {
    std::uint64_t transfer = 0;
    Time used{};
    std::string bytes;
  };
  static std::string part(const Kept& result, std::size_t offset);
  void make_room(std::size_t bytes);

  std::deque<Kept> kept_;  // oldest first
  std::uint64_t last_transfer_ = 0;
};

}  // namespace shardbus::runtime
