// Blocked signals as input on a descriptor: a signalfd.
#pragma once

#include <sys/signalfd.h>
#include <unistd.h>
#include <csignal>
#include <optional>

namespace shardbus::os {

// The descriptor is readable while one of the signals is pending. Returns -1 and sets errno.
inline int open_signals(const sigset_t& signals) {
  return ::signalfd(-1, &signals, SFD_CLOEXEC);
}

// Waits for a signal and returns its number; nothing if the read fails.
inline std::optional<int> read_signal(int descriptor) {
  signalfd_siginfo info{};
  if (::read(descriptor, &info, sizeof info) != sizeof info) return std::nullopt;
  return static_cast<int>(info.ssi_signo);
}

}  // namespace shardbus::os
