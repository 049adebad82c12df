// Decides whether the I/O thread is confined to its poller's core. Pure.
//
// Sharing a core pays only while the poller stays there. On a machine with idle cores, the kernel
// may wake the poller elsewhere because the I/O thread is still running. Following would then cost
// a migration per message, so the thread is released for a while.
#pragma once

#include <algorithm>
#include <cstdint>

namespace shardbus::transport {

class FollowPolicy {
 public:
  static constexpr int kAnyCore = -1;
  static constexpr std::uint32_t kTurnsPerMove = 16;  // the most frequent moves that are sustained
  static constexpr std::uint32_t kBurstMoves = 4;
  static constexpr std::uint32_t kPausedTurns = 2048;

  // Where the I/O thread belongs after a turn of the poller on `core`.
  int after_turn(int core) {
    if (paused_turns_ > 0) {
      --paused_turns_;
      return kAnyCore;
    }
    credit_ = std::min(credit_ + 1, kCreditMax);
    if (core == core_) return core_;
    if (credit_ >= kTurnsPerMove) {
      credit_ -= kTurnsPerMove;
      return core_ = core;
    }
    *this = {};
    paused_turns_ = kPausedTurns;
    return kAnyCore;
  }

 private:
  static constexpr std::uint32_t kCreditMax = kBurstMoves * kTurnsPerMove;

  int core_ = kAnyCore;
  std::uint32_t credit_ = kCreditMax;  // in turns
  std::uint32_t paused_turns_ = 0;
};

}  // namespace shardbus::transport
