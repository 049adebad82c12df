// The keys of one node or client, shared by all its sockets.
//
// Threads: `enable` before any socket is made; the rest from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/security.hpp"

namespace shardbus::transport {

class Keyring {
 public:
  struct Keys {
    KeyPair own;
    std::vector<std::string> nodes;
    std::set<std::string, std::less<>> clients{};
    std::set<std::string, std::less<>> subscribers{};  // the clients that may use the PUB port
  };
  using Source = std::function<Result<Keys>()>;

  // `source`: for `refresh`; may be empty.
  void enable(Keys keys, Source source = {});
  [[nodiscard]] bool enabled() const { return enabled_; }
  void replace(Keys keys);
  // Takes the source's keys, or keeps the present ones if it fails.
  void refresh();

  [[nodiscard]] KeyPair own() const;
  [[nodiscard]] bool is_node(std::string_view key) const;
  [[nodiscard]] bool is_client(std::string_view key) const;
  [[nodiscard]] bool is_subscriber(std::string_view key) const;
  // All node keys, the likeliest for the node at `address` first.
  [[nodiscard]] std::vector<std::string> candidates(const std::string& address) const;
  void remember(const std::string& address, const std::string& key);

 private:
  bool enabled_ = false;
  Source source_;
  mutable std::mutex mutex_;  // guards the rest
  Keys keys_;
  std::map<std::string, std::string> worked_;  // by address
  std::string last_worked_;
};

}  // namespace shardbus::transport
