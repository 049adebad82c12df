// Numbers that cannot be guessed from earlier ones, from the kernel. For one thread at a time.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <system_error>

#include "os/random.hpp"

namespace shardbus::security {

class SecretNumbers {
 public:
  // Throws std::system_error on a kernel without getrandom.
  std::uint64_t operator()() {
    while (left_ == 0) {
      const ssize_t bytes = os::read_random(numbers_.data(), sizeof numbers_);
      if (bytes < 0 && errno != EINTR)
        throw std::system_error(errno, std::generic_category(), "getrandom");
      left_ = bytes < 0 ? 0 : static_cast<std::size_t>(bytes) / sizeof(std::uint64_t);
    }
    return numbers_[--left_];
  }

 private:
  std::array<std::uint64_t, 512> numbers_{};
  std::size_t left_ = 0;
};

}  // namespace shardbus::security
