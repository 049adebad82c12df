// Asks a ZeroMQ listener which security mechanism it uses. Never blocks.
//
// A listener often closes a failed handshake before the other side has read its greeting, which
// makes a missing key, a wrong key and a lost connection look alike.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace shardbus::transport {

class MechanismProbe {
 public:
  // `address`: "tcp://LITERAL:PORT". `own`: the mechanism of the handshake that failed.
  MechanismProbe(const std::string& address, std::string_view own, Time now);
  ~MechanismProbe();
  MechanismProbe(const MechanismProbe&) = delete;
  MechanismProbe& operator=(const MechanismProbe&) = delete;

  // Nothing while it waits; then "NULL", "CURVE" or the like, or "" if no ZeroMQ socket answered.
  std::optional<std::string> poll(Time now);

 private:
  std::string finish();

  int descriptor_ = -1;
  std::string_view own_;
  Time deadline_;
  bool sent_ = false;
  std::string received_;
};

}  // namespace shardbus::transport
