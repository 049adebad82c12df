#include "store/remember_log.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <optional>

namespace shardbus::remember_files {
namespace {

constexpr std::size_t kCompactBytesMin = 16U << 10;

// Takes no lock, so a paused writer does not delay readers. An append in progress can look like
// any fault; the caller then reads again under the lock.
std::optional<std::vector<std::string>> read_if_whole(const Path& path) {
  const std::string bytes = File(path, O_RDWR).read();  // O_RDWR finds a read-only file early
  auto content = decode_log(bytes);
  if (!content || content->valid_bytes != bytes.size()) return std::nullopt;
  return std::move(content->ids);
}

}  // namespace

bool ShardLog::has_torn_tail() const {
  if (read_if_whole(path_)) return false;
  const std::string bytes = File::locked(path_).read();
  return decode(bytes).valid_bytes != bytes.size();
}

std::vector<std::string> ShardLog::load() {
  if (auto ids = read_if_whole(path_)) return std::move(*ids);
  return recover(File::locked(path_));
}

File ShardLog::append(std::string_view records) {
  File file = File::locked(path_);
  if (file.stamp() != checked_) recover(file);
  if (checked_.size == 0) {
    file.append(0, encode_log({}).append(records));
  } else {
    file.append(checked_.size, records);
  }
  checked_ = file.stamp();
  if (sync_failed_) {
    // The kernel drops the pages of a failed fsync, which would leave a hole in this file.
    replace(encode_log(recover(file)));
    sync_failed_ = false;
  } else if (checked_.size >= std::max(compact_at_, kCompactBytesMin)) {
    compact_if_worthwhile(file);
  }
  file.unlock();
  return file;
}

void ShardLog::sync(const File& file) {
  sync_failed_ = true;
  file.sync();
  if (synced_inode_ != checked_.inode) sync_directory(Path(path_).parent_path());
  synced_inode_ = checked_.inode;
  sync_failed_ = false;
}

LogContent ShardLog::decode(std::string_view bytes) const {
  auto content = decode_log(bytes);
  if (content) return std::move(*content);
  const Status& error = content.error();
  throw ResultError({error.code(), "the remember store's file " + path_ + " " + error.text()});
}

std::vector<std::string> ShardLog::recover(const File& locked) {
  const std::string bytes = locked.read();
  LogContent content = decode(bytes);
  if (content.valid_bytes != bytes.size()) {
    locked.truncate(content.valid_bytes);
    warn("remember.torn_tail", "offset=" + std::to_string(content.valid_bytes) + " removed_bytes=" +
                                   std::to_string(bytes.size() - content.valid_bytes));
    if (settings_.fsync != FsyncPolicy::never) locked.sync();
  }
  checked_ = locked.stamp();
  synced_inode_ = 0;  // a new file may have reused the number
  return std::move(content.ids);
}

void ShardLog::compact_if_worthwhile(const File& locked) {
  const std::string compacted = encode_log(recover(locked));
  // Growth by a factor keeps the cost of these scans constant per record.
  compact_at_ = std::max(2 * compacted.size(), checked_.size + checked_.size / 2);
  if (2 * compacted.size() > checked_.size) return;
  try {
    replace(compacted);
    compact_at_ = 2 * compacted.size();
  } catch (const ResultError& error) {
    // The records are appended, so the write has succeeded.
    warn("remember.compaction_failed", "error=" + error.status().text());
  }
}

void ShardLog::replace(std::string_view bytes) {
  const bool syncs = settings_.fsync != FsyncPolicy::never;
  const std::string temporary = path_ + ".tmp";
  // Locked, so that nobody appends to it before its new name is on disk.
  const File next = File::locked(temporary);
  try {
    std::error_code unsupported;
    const auto mode = std::filesystem::status(path_, unsupported).permissions();
    if (!unsupported) std::filesystem::permissions(temporary, mode, unsupported);
    next.truncate(0);
    next.append(0, bytes);
    if (syncs) next.sync();
    const int error = std::rename(temporary.c_str(), path_.c_str()) == 0 ? 0 : errno;
    if (error != 0) throw_io_error("replace", path_, error);
  } catch (const ResultError&) {
    std::remove(temporary.c_str());
    throw;
  }
  checked_ = next.stamp();
  if (syncs) sync_directory(Path(path_).parent_path());
}

void ShardLog::warn(std::string_view event, const std::string& text) const {
  if (settings_.log) settings_.log(LogLevel::warn, event, "file=" + path_ + " " + text);
}

}  // namespace shardbus::remember_files
