// Stamps audit records and hands them to the node's sink, or else to its log. For any thread.
#pragma once

#include <mutex>
#include <string>
#include <utility>

#include "observe/log.hpp"
#include "runtime/shared/user_code.hpp"
#include "shardbus/security.hpp"

namespace shardbus::runtime {

class AuditLog {
 public:
  // The default log shows only warnings. A node without a key stays as quiet as it was in 0.1.0.
  AuditLog(const NodeOptions& options, observe::Log& log)
      : sink_(options.security.audit),
        log_(log),
        level_(options.log || options.security.node_key.empty() ? LogLevel::info : LogLevel::warn) {
  }

  // Returns the record's serial number, which is a new one for a request.
  std::uint64_t write(AuditRecord record) {
    const std::lock_guard lock(mutex_);
    record.time = std::chrono::system_clock::now();
    if (record.outcome == "requested") record.serial = ++requests_;
    const std::string failure = sink_ ? failure_of([&] { sink_(record); }) : "";
    if (!failure.empty()) log_.write(LogLevel::error, "api.callback_threw", "error=" + failure);
    if (!sink_ || !failure.empty()) {
      log_.write_always(level_, "audit.action",
                        "serial=" + std::to_string(record.serial) + " client=" + record.client +
                            " outcome=" + record.outcome + " action=" + record.action +
                            (record.target.empty() ? "" : " target=" + record.target) +
                            (record.arguments.empty() ? "" : " " + record.arguments));
    }
    return record.serial;
  }

 private:
  std::mutex mutex_;
  AuditSink sink_;
  observe::Log& log_;
  LogLevel level_;
  std::uint64_t requests_ = 0;
};

}  // namespace shardbus::runtime
