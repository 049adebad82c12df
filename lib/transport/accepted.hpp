// A connection that ZeroMQ has accepted, by its descriptor: its API cannot name or close one.
//
// Descriptors are reused, so the inode tells whether it is still the same connection.
#pragma once

#include <cstdint>
#include <string>

namespace shardbus::transport {

struct Accepted {
  // What has `descriptor` now, if that is at the port of `endpoint` or the Unix socket beside it;
  // otherwise one that has ended.
  static Accepted at(int descriptor, const std::string& endpoint);

  // ZeroMQ closes the descriptor of a connection that has ended.
  [[nodiscard]] bool ended() const { return !is_behind(descriptor); }
  [[nodiscard]] bool is_behind(int duplicate) const;
  // The other side's IP address, "unix" or "unknown".
  [[nodiscard]] std::string peer() const;
  // Shuts it down, unless it has ended.
  void cut() const;
  bool operator==(const Accepted&) const = default;

  int descriptor = -1;
  std::uint64_t inode = 0;
};

}  // namespace shardbus::transport
