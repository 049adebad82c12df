// Asks the addresses of removed members who runs there now, so that a split brain is found.
// For the control loop's thread only; no call blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/node/seeds.hpp"

namespace shardbus::runtime {

class FormerMembers {
 public:
  explicit FormerMembers(transport::ZmqContext& context) : context_(context) {}

  // Probes `addresses` when that is due, and returns the answers that have arrived.
  std::vector<Seeds::Answer> poll(Time now, const std::vector<std::string>& addresses) {
    if (addresses != addresses_) open(now, addresses);
    if (!probes_) return {};
    if (now >= next_ask_) {
      next_ask_ = now + kInterval;
      probes_->ask(now);
    }
    return probes_->read(now);
  }
  void close() { probes_.reset(); }

 private:
  static constexpr Duration kInterval = std::chrono::milliseconds(450);

  void open(Time now, const std::vector<std::string>& addresses) {
    addresses_ = addresses;
    probes_.reset();
    if (addresses.empty()) return;
    // A removed member that cannot be found is the usual case, and no news.
    probes_.emplace(context_, addresses, [](LogLevel, std::string_view, const std::string&) {});
    probes_->open(now);
  }

  transport::ZmqContext& context_;
  std::vector<std::string> addresses_;
  std::optional<Seeds> probes_;
  Time next_ask_{};
};

}  // namespace shardbus::runtime
