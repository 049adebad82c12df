// The accepted connections that have not sent a message yet, oldest first. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>

#include "transport/accepted.hpp"

namespace shardbus::transport {

enum class Port : std::uint8_t { front, peer, gossip, pull, pub };

class Newcomers {
 public:
  // These four come from different threads, so in any order.
  void on_accepted(Port port, const Accepted& connection);
  void on_first_message(const Accepted& connection);
  // For a port on which each connection has an address of its own.
  void on_admitted(Port port, const std::string& peer, const std::string& key);
  // Returns the peer's address.
  std::string on_closed(Port port, int descriptor);

  [[nodiscard]] std::size_t size() const { return by_age_.size(); }
  void cut_oldest();
  void cut_admitted(const std::function<bool(const std::string& key)>& is_revoked);

 private:
  // Stays until its descriptor is used again, so the limit of descriptors bounds their number.
  struct Entry {
    Accepted connection{};
    Port port = Port::front;
    std::string peer = "unknown";
    std::uint64_t age = 0;  // 0: not a newcomer
    std::string key{};      // from `on_admitted`
  };
  void settle(Entry& entry);

  std::unordered_map<int, Entry> entries_;
  std::map<std::uint64_t, int> by_age_;
  std::uint64_t accepted_ = 0;
};

}  // namespace shardbus::transport
