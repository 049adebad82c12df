// One shard's log file. Other processes may use it too. Failures throw ResultError.
#pragma once

#include <string>
#include <vector>

#include "shardbus/options.hpp"
#include "store/remember_format.hpp"
#include "store/remember_io.hpp"

namespace shardbus::remember_files {

struct LogSettings {
  FsyncPolicy fsync = FsyncPolicy::always;
  LogSink log;
};

// Keeps neither a descriptor nor ids between calls, so there can be one for every shard.
class ShardLog {
 public:
  ShardLog(std::string path, const LogSettings& settings)
      : path_(std::move(path)), settings_(settings) {}

  // Checks the whole file and changes nothing.
  [[nodiscard]] bool has_torn_tail() const;
  // Removes a torn tail.
  std::vector<std::string> load();
  // Returns the file for `sync`, unlocked: a process that stalls on the disk blocks no other.
  File append(std::string_view records);
  void sync(const File& file);

 private:
  [[nodiscard]] LogContent decode(std::string_view bytes) const;
  std::vector<std::string> recover(const File& locked);
  void compact_if_worthwhile(const File& locked);
  void replace(std::string_view bytes);
  void warn(std::string_view event, const std::string& text) const;

  std::string path_;
  const LogSettings& settings_;
  FileStamp checked_;  // when it was last known to end in a whole record
  std::size_t compact_at_ = 0;
  std::uint64_t synced_inode_ = 0;  // whose directory entry is on disk
  bool sync_failed_ = false;
};

}  // namespace shardbus::remember_files
