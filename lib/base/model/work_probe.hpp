// What a stopping host asks the members about the work that may still reach it (CLOSE.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace shardbus {

// How far a member has come in a wave. The asker keeps it, so that the member needs no state.
struct WaveProgress {
  std::uint64_t cut = 0;      // microseconds on the member's clock; 0: it has not begun
  std::uint64_t barrier = 0;  // the member's round of fences; 0: its messages are not handled yet
};

struct WorkProbe {
  std::uint64_t id = 0;
  WaveProgress progress = {};
  bool in_wave = false;   // otherwise it only asks for the hosts that stay
  bool for_node = false;  // otherwise it is for a worker
  bool with_client_asks = false;
  bool holds_timers = false;
  std::vector<std::string> types = {};     // for which the asker seeks a host that stays
  std::vector<std::string> upstream = {};  // types whose messages count although their hosts stay
  bool awaits_callers = false;  // also their longest handlers, and the tells between them
};

struct WorkReport {
  std::uint64_t id = 0;
  WaveProgress progress = {};
  bool done = false;  // the messages before the cut are handled, and what they sent has arrived
  std::uint64_t arrivals = 0;      // of all messages, since the member started
  std::uint64_t entity_tells = 0;  // those among them that would end with a stopping host
  bool hooks_due = false;
  std::vector<std::string> staying = {};  // of the probe's types
  std::vector<std::string> callers = {};  // further types that have called those of `upstream`
  std::uint64_t caller_tells = 0;         // from entities to those, if the probe awaits callers
  std::uint64_t inputs = 0;  // from clients, outboxes and timers, to those or to stopping hosts
};

}  // namespace shardbus
