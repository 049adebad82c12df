// Tells a worker that has died from one that has only lost its connection (WORKERS.md).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <utility>

#include "base/hash.hpp"

namespace shardbus {

// Names one session of one worker process, in 53 bits. Zero names none.
struct WorkerTag {
  static constexpr int kSessionBits = 21;

  // `sender` and `id` are from HELLO. Forked workers of release 0.3.0 may differ only in `id`.
  static WorkerTag of(std::uint64_t sender, std::string_view id, std::uint64_t session) {
    if (sender == 0) return {};
    const std::uint64_t process = (sender ^ fnv1a64(id)) * 0x9e3779b97f4a7c15U >> 32;
    return {process << kSessionBits | session % (1U << kSessionBits)};
  }
  [[nodiscard]] std::uint64_t process() const { return value >> kSessionBits; }
  friend bool operator==(const WorkerTag&, const WorkerTag&) = default;

  std::uint64_t value = 0;
};

// Remembers the latest session of at least the last kKept processes that attached to the cluster.
class WorkerReturns {
 public:
  static constexpr std::size_t kKept = 8192;

  void on_attached(WorkerTag session) {
    if (newer_.size() == kKept) older_ = std::exchange(newer_, {});
    newer_[session.process()] = session;
  }
  // Whether the process of that session is known to have opened another one.
  [[nodiscard]] bool has_survived(WorkerTag lost) const {
    const auto& latest = newer_.contains(lost.process()) ? newer_ : older_;
    const auto found = latest.find(lost.process());
    return lost != WorkerTag{} && found != latest.end() && found->second != lost;
  }

 private:
  std::map<std::uint64_t, WorkerTag> newer_, older_;
};

// The workers that were lost in a row while one message ran.
struct WorkerDeaths {
  static constexpr std::uint32_t kMax = 4;  // the message is then taken for their cause

  // Counts one more. Those whose processes have returned by now do not count.
  void add(WorkerTag lost, const WorkerReturns& returns) {
    if (returns.has_survived(lost)) return;
    std::array<WorkerTag, kMax - 1> kept{lost};
    std::size_t size = lost == WorkerTag{} ? 0 : 1;
    for (const WorkerTag earlier : sessions) {
      if (earlier == WorkerTag{}) continue;
      if (earlier.process() == lost.process() || returns.has_survived(earlier)) {
        count -= std::min(count, 1U);
      } else if (size < kept.size()) {
        kept[size++] = earlier;
      }
    }
    sessions = kept;
    ++count;
  }
  [[nodiscard]] bool names_sessions() const { return sessions.front() != WorkerTag{}; }
  friend bool operator==(const WorkerDeaths&, const WorkerDeaths&) = default;

  std::uint32_t count = 0;
  std::array<WorkerTag, kMax - 1> sessions{};  // of those that may yet return, latest first
};

}  // namespace shardbus
