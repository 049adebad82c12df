// Finds the server key for one outgoing connection, and tells why its handshakes fail.
//
// CURVE needs the server's key before the first byte, and libzmq copies the keys at each connect.
// So the owner disconnects after a failed handshake and connects again, with the next key.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "transport/keyring.hpp"
#include "transport/mechanism_probe.hpp"
#include "transport/monitor.hpp"

namespace shardbus::transport {

class KeySearch {
 public:
  // `keyring` must outlive it. Without keys, it still finds out that a node requires one.
  explicit KeySearch(Keyring& keyring) : keyring_(&keyring) {}

  // Before each connect. `address`: the TCP one, also for a Unix socket.
  void prepare(Socket& socket, const std::string& address);
  void on_success();
  // True: another key is to be tried at once.
  bool on_failure(const SocketEvent& event, Time now);
  // True once for each new reason of a refusal.
  bool poll(Time now) { return due_ <= now && advance(now); }
  [[nodiscard]] Time next_deadline() const { return due_; }

  // "authentication failed: ..."; empty unless that is known of the last handshake.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
  // How often every key has failed since the last success.
  [[nodiscard]] std::uint32_t rounds() const { return rounds_; }
  // Whether the server key in use is no longer a node key.
  [[nodiscard]] bool revoked() const { return !key_.empty() && !keyring_->is_node(key_); }

 private:
  bool advance(Time now);
  [[nodiscard]] std::string next_key() const;
  void refuse(const std::string& why);
  void on_mechanism(const std::string& theirs);

  Keyring* keyring_;
  std::string address_;
  std::string key_;
  std::set<std::string> failed_;  // in this round
  std::uint32_t rounds_ = 0;
  // A paused node or a proxy fails handshakes too. So the keys are wrong only if a whole round
  // fails between two probes that the node answers.
  enum class Evidence : std::uint8_t { none, answered, round_begun, round_failed };
  Evidence evidence_ = Evidence::none;
  std::unique_ptr<MechanismProbe> probe_;
  std::string refusal_;
  bool unreported_ = false;
  Time next_probe_{};
  Time due_ = kNever;
};

}  // namespace shardbus::transport
