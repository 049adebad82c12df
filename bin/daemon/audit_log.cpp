#include "daemon/audit_log.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <mutex>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "daemon/log.hpp"

namespace shardbusd {
namespace {

shardbus::Status unwritable(const std::string& path, int error) {
  return {shardbus::Errc::invalid_argument,
          path + ": cannot be written: " + std::generic_category().message(error) +
              "; name a file in a folder that this user may write to"};
}

// ASCII only, so that no record can drive a terminal. Bytes that are not UTF-8 become U+FFFD.
std::string audit_line(const shardbus::AuditRecord& record) {
  const auto time = std::chrono::floor<milliseconds>(record.time.time_since_epoch());
  const nlohmann::ordered_json line = {
      {"time", utc(time.count())},     {"serial", record.serial},
      {"client", record.client},       {"key", record.key},
      {"action", record.action},       {"target", record.target},
      {"arguments", record.arguments}, {"outcome", record.outcome}};
  return line.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

// Owns a descriptor. One thread appends.
class AuditFile {
 public:
  explicit AuditFile(int descriptor) : descriptor_(descriptor) {}
  ~AuditFile() { ::close(descriptor_); }
  AuditFile(const AuditFile&) = delete;
  AuditFile& operator=(const AuditFile&) = delete;

  // Returns 0 or an errno. A line that a full disk cuts short does not spoil the next one.
  int append(const std::string& line) {
    const std::string bytes = (mid_line_ ? "\n" : "") + line + "\n";
    for (std::size_t done = 0; done < bytes.size();) {
      const ssize_t written = ::write(descriptor_, bytes.data() + done, bytes.size() - done);
      if (written < 0 && errno == EINTR) continue;
      if (written <= 0) return written < 0 ? errno : EIO;
      done += static_cast<std::size_t>(written);
      mid_line_ = bytes[done - 1] != '\n';
    }
    return 0;
  }

 private:
  int descriptor_;
  bool mid_line_ = false;
};

}  // namespace

class AuditLog::Queue {
 public:
  explicit Queue(shardbus::LogSink log) : log_(std::move(log)) {}

  // Returns the previous file, so that the caller closes it outside the lock.
  std::shared_ptr<AuditFile> use(std::shared_ptr<AuditFile> file) {
    const std::lock_guard lock(mutex_);
    return std::exchange(file_, std::move(file));
  }

  // While the disk is fast, a record is in the file before its action goes on, and so survives a
  // crash of the process. A slow disk gets at most a twentieth of the caller's time.
  void push(std::string line) {
    constexpr milliseconds kWaitMax{50}, kSlow{2};
    std::unique_lock lock(mutex_);
    if (lines_.size() >= kLinesMax || bytes_ + line.size() > kBytesMax)
      return divert("the file is too slow", line);
    bytes_ += line.size();
    lines_.push_back(std::move(line));
    changed_.notify_all();
    const Clock::time_point begin = Clock::now();
    if (lines_.size() > 1 || begin < wait_again_) return;
    changed_.wait_for(lock, kWaitMax, [this] { return lines_.empty(); });
    if (const auto waited = Clock::now() - begin; waited > kSlow) wait_again_ = begin + 20 * waited;
  }

  void run_writer() {
    std::unique_lock lock(mutex_);
    for (;;) {
      changed_.wait(lock, [this] { return closed_ || !lines_.empty(); });
      if (closed_) return;
      const std::string line = lines_.front();
      std::shared_ptr<AuditFile> file = file_;
      lock.unlock();
      const int error = std::exchange(file, nullptr)->append(line);
      lock.lock();
      if (closed_) return;
      if (error != 0) divert(std::generic_category().message(error), line);
      bytes_ -= line.size();
      lines_.pop_front();
      changed_.notify_all();
    }
  }

  // False: the writer is stuck in a write.
  bool close() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, std::chrono::seconds(2), [this] { return lines_.empty(); });
    for (const std::string& line : lines_) divert("the file is too slow", line);
    closed_ = true;
    changed_.notify_all();
    return lines_.empty();
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::size_t kLinesMax = 4096;
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20;

  void divert(const std::string& reason, const std::string& line) const {
    log_(shardbus::LogLevel::error, "audit.write_failed", reason + "; record=" + line);
  }

  shardbus::LogSink log_;
  std::mutex mutex_;  // guards the rest
  std::condition_variable changed_;
  std::shared_ptr<AuditFile> file_;
  std::deque<std::string> lines_;  // the first stays here while it is written
  std::size_t bytes_ = 0;
  Clock::time_point wait_again_{};
  bool closed_ = false;
};

shardbus::Status AuditLog::check(const std::string& path) {
  if (std::error_code absent; std::filesystem::is_directory(path, absent))
    return unwritable(path, EISDIR);
  const auto allows = [](const std::filesystem::path& name, int mode) {
    return ::faccessat(AT_FDCWD, name.c_str(), mode, AT_EACCESS) == 0;
  };
  const std::filesystem::path folder = std::filesystem::path(path).parent_path() / ".";
  if (allows(path, W_OK) || (errno == ENOENT && allows(folder, W_OK | X_OK))) return {};
  return unwritable(path, errno);
}

AuditLog::AuditLog(std::string path, shardbus::LogSink log)
    : path_(std::move(path)),
      queue_(std::make_shared<Queue>(std::move(log))),
      writer_([queue = queue_] { queue->run_writer(); }) {}

AuditLog::~AuditLog() {
  if (queue_->close()) {
    writer_.join();
  } else {
    writer_.detach();
  }
}

shardbus::Status AuditLog::open() {
  // O_NONBLOCK makes a pipe without a reader an error instead of a hang. Writes do block.
  const int descriptor = ::open(
      path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
  if (descriptor < 0) return unwritable(path_, errno);
  ::fcntl(descriptor, F_SETFL, O_APPEND);
  queue_->use(std::make_shared<AuditFile>(descriptor));
  return {};
}

shardbus::AuditSink AuditLog::sink() const {
  return [queue = queue_](const shardbus::AuditRecord& record) { queue->push(audit_line(record)); };
}

}  // namespace shardbusd
