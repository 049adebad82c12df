// What the parts of a node share if it was started for testing (lib/wire/TESTING.md).
#pragma once

#include <atomic>
#include <string>

#include "base/time.hpp"

namespace shardbus::runtime {

struct TestMode {
  [[nodiscard]] Time now() const { return Time{std::chrono::milliseconds(unix_ms.load())}; }

  std::atomic<std::int64_t> unix_ms{0};  // the application's clock; any thread may read it
  bool recover = true;
  // The rest is used within a pass.
  bool workers_may_hold_tells = false;  // those of an in-memory entity can follow its report
  std::string last_handler;             // these two explain why a node does not come to rest
  std::string last_undelivered;
};

}  // namespace shardbus::runtime
