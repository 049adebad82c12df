// What all parts of a coordinator share: its right to decide, and what its next tick has to do.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/marks.hpp"
#include "core/coordinator/config.hpp"
#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

enum class Mode : std::uint8_t { idle, collecting, active };

struct Tenure {
  [[nodiscard]] Generation next_generation() { return {term, config.self, ++generations}; }
  void wake_at(Time when) { deadline = std::min(deadline, when); }

  Config config;
  Mode mode = Mode::idle;
  bool stopped = true;
  Term term{};
  std::uint64_t generations = 0;  // never reset
  bool dirty = false;             // something was heard, or done, since the last tick began
  Time deadline = kNever;
  std::vector<Note> notes{};
  std::uint64_t ignored_answers = 0;
  std::uint64_t ignored_reports = 0;
  Marks rare{};
};

}  // namespace shardbus::coordinator
