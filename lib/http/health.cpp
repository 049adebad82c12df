#include "http/health.hpp"

namespace shardbus::http {

bool has_coordinator(const Json& status) {
  const Json& name = status.at("coordinator");
  return name.is_string() && !name.get<std::string>().ends_with(" (gone)");
}

std::string why_unready(const Json& status) {
  const std::string state = status.at("state");
  const std::string why = status.at("why");
  const std::string detail = why.empty() ? "" : ": " + why;
  if (state != "up") return "the node is " + state + detail;
  if (!has_coordinator(status)) return "the cluster has no coordinator" + detail;
  return status.at("held_back");
}

std::string Liveness::why_dead(const NodeQueries& node) {
  constexpr std::chrono::seconds kSilenceMax{30};
  const Clock::time_point asked = Clock::now();
  const Result<Json> members = node.ask("", "members", {}, milliseconds(500));
  Clock::time_point answering = Clock::time_point::max();
  if (members) {
    silent_since_ = answering;
    return "";
  }
  if (members.error().code() == Errc::stopped) return "the node has stopped";
  silent_since_.compare_exchange_strong(answering, asked);
  const bool dead = Clock::now() - std::min(silent_since_.load(), asked) > kSilenceMax;
  return dead ? "the node has not answered for 30 s; an inline handler may be stuck" : "";
}

}  // namespace shardbus::http
