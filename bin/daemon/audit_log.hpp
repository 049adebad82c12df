// The file of audit_log: one JSON object per line.
#pragma once

#include <memory>
#include <shardbus/options.hpp>
#include <string>
#include <thread>

namespace shardbusd {

// Writes on a thread of its own, so that a slow disk does not stall the node. A record that cannot
// be written or queued goes to `log` instead, as the error `audit.write_failed`.
//
// Lifetime: declare it before the node. The destructor waits up to 2 s for queued records.
// Threads: any.
class AuditLog {
 public:
  // Whether `open` would succeed, without creating the file. Errors: invalid_argument.
  static shardbus::Status check(const std::string& path);

  // Opens nothing yet.
  AuditLog(std::string path, shardbus::LogSink log);
  ~AuditLog();
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  // Opens the file for appending, or opens it again after a rotation. A new file has mode 0600.
  // Errors: invalid_argument; the file that was open stays in use.
  shardbus::Status open();
  // Valid once `open` has succeeded.
  [[nodiscard]] shardbus::AuditSink sink() const;

 private:
  class Queue;
  std::string path_;
  std::shared_ptr<Queue> queue_;
  std::thread writer_;
};

}  // namespace shardbusd
