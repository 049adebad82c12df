// Random bytes from the kernel, good enough for secrets.
#pragma once

#include <sys/random.h>
#include <sys/types.h>
#include <cstddef>

namespace shardbus::os {

// Returns the number of bytes, or -1 and sets errno. Above 256 bytes a signal may cut it short.
inline ssize_t read_random(void* buffer, std::size_t size) {
  return ::getrandom(buffer, size, 0);
}

}  // namespace shardbus::os
