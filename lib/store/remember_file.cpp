#include "store/remember_file.hpp"

#include <cerrno>
#include <map>
#include <mutex>

#include "store/remember_log.hpp"
#include "wire/limits.hpp"

namespace shardbus::remember_files {
namespace {

constexpr std::size_t kOpenLogsMax = 16;

void require_range(std::string_view what, std::size_t value, std::size_t min, std::size_t max) {
  if (value >= min && value <= max) return;
  throw ResultError({Errc::invalid_argument, std::string(what) + " is " + std::to_string(value) +
                                                 "; use " + std::to_string(min) + " to " +
                                                 std::to_string(max)});
}

// Runs `step`, and keeps its error if it is the first.
template <class Step>
void attempt(Status& first_error, const Step& step) {
  try {
    try {
      step();
    } catch (const std::filesystem::filesystem_error& error) {
      throw_io_error("read", error.path1(), error.code().value());
    }
  } catch (const ResultError& error) {
    if (first_error.ok()) first_error = error.status();
  }
}

bool is_log_name(const std::string& name) {
  const std::size_t digits = name.find_first_not_of("0123456789");
  return digits != 0 && digits != std::string::npos && name.substr(digits) == ".log";
}

std::string log_path(const std::string& directory, std::uint64_t shard) {
  return directory + "/" + std::to_string(shard) + ".log";
}

using Records = std::map<std::uint32_t, std::string>;  // by shard
using WriteRound = std::map<std::string, Records>;     // by type

// The logs of a round are written in any order. An id that changes its shard must reach the new log
// before it leaves the old one, so that takes two rounds.
std::vector<WriteRound> split_into_rounds(const std::vector<RememberChange>& changes) {
  struct LastChange {
    std::uint32_t shard;
    std::size_t round;
  };
  std::map<std::pair<std::string_view, std::string_view>, LastChange> by_id;
  std::vector<WriteRound> rounds;
  for (const RememberChange& change : changes) {
    require_range("shard", change.shard, 0, wire::kShardCountMax - 1);
    require_range("the size of an id", change.id.size(), 0, wire::kEntityIdBytesMax);
    LastChange& last =
        by_id.try_emplace({change.id, change.type}, LastChange{change.shard, 0}).first->second;
    if (last.shard != change.shard) last = {change.shard, last.round + 1};
    if (last.round == rounds.size()) rounds.emplace_back();
    append_record(rounds[last.round][change.type][change.shard], change.id, change.remembered);
  }
  return rounds;
}

class FileStore final : public RememberStore {
 public:
  FileStore(Path root, LogSettings settings)
      : root_(std::move(root)), settings_(std::move(settings)) {
    make_directories(root_, settings_.fsync != FsyncPolicy::never);
    check_writable(root_);
    // Repairs come last, so that a directory that is refused stays as it was.
    for (const std::string& path : torn_logs()) log_at(path).load();
  }

  Result<std::vector<RememberedId>> load(const std::string& type, std::uint32_t shard,
                                         std::uint32_t shard_count) override {
    const std::lock_guard lock(mutex_);
    std::vector<RememberedId> ids;
    Status status;
    attempt(status, [&] {
      require_range("shard_count", shard_count, 1, wire::kShardCountMax);
      require_range("shard", shard, 0, shard_count - 1);
      const std::string directory = directory_of(type);
      require_root();
      if (!file_exists(directory)) return;
      // Listing the directory for each shard would take quadratic time.
      for (std::uint32_t stored = shard; stored < wire::kShardCountMax; stored += shard_count) {
        const std::string path = log_path(directory, stored);
        if (!file_exists(path)) continue;
        for (std::string& id : log_at(path).load()) ids.push_back({stored, std::move(id)});
      }
      require_root();
    });
    if (!status) return status;
    return ids;
  }

  Status write(const std::vector<RememberChange>& changes) override {
    const std::lock_guard lock(mutex_);
    Status status;
    attempt(status, [&] {
      require_root();
      for (const WriteRound& round : split_into_rounds(changes)) {
        for (const auto& type : round) {
          attempt(status, [&] { append(directory_of(type.first), type.second).check(); });
        }
        if (!status) return;
      }
    });
    return status;
  }

 private:
  // A log that fails does not keep the others from being written.
  Status append(const std::string& directory, const Records& records) {
    make_directories(directory, settings_.fsync != FsyncPolicy::never);
    Status status;
    for (auto next = records.begin(); next != records.end();) {
      std::vector<std::pair<ShardLog*, File>> written;
      for (; next != records.end() && written.size() < kOpenLogsMax; ++next) {
        ShardLog& log = log_at(log_path(directory, next->first));
        attempt(status, [&] { written.emplace_back(&log, log.append(next->second)); });
      }
      if (settings_.fsync != FsyncPolicy::always) continue;
      for (const auto& one : written) one.second.start_sync();
      for (const auto& one : written) attempt(status, [&] { one.first->sync(one.second); });
    }
    return status;
  }

  [[nodiscard]] std::vector<std::string> torn_logs() const {
    std::vector<std::string> torn;
    for (const auto& type : std::filesystem::directory_iterator(root_)) {
      if (type.path().filename().string().starts_with('.') || !type.is_directory()) continue;
      check_writable(type);
      for (const auto& entry : std::filesystem::directory_iterator(type)) {
        if (!is_log_name(entry.path().filename())) continue;
        if (ShardLog(entry.path(), settings_).has_torn_tail()) torn.push_back(entry.path());
      }
    }
    return torn;
  }

  // An unmounted volume must not look like an empty store.
  void require_root() const {
    if (!file_exists(root_)) throw_io_error("open", root_, ENOENT);
  }

  [[nodiscard]] std::string directory_of(const std::string& type) const {
    require_range("the size of a type name", type.size(), 1, wire::kTypeBytesMax);
    return root_ / directory_name(type);
  }

  ShardLog& log_at(const std::string& path) {
    return logs_.try_emplace(path, path, settings_).first->second;
  }

  Path root_;
  LogSettings settings_;
  std::mutex mutex_;  // nodes of one process may share the store
  std::map<std::string, ShardLog> logs_;
};

}  // namespace

Result<std::shared_ptr<RememberStore>> open_directory(const std::string& directory,
                                                      const std::string& cluster, FsyncPolicy fsync,
                                                      LogSink log) {
  std::shared_ptr<RememberStore> opened;
  Status status;
  attempt(status, [&] {
    require_range("the size of the cluster name", cluster.size(), 1, wire::kNodeNameBytesMax);
    opened =
        std::make_shared<FileStore>(std::filesystem::absolute(directory) / directory_name(cluster),
                                    LogSettings{fsync, std::move(log)});
  });
  if (!status) return status;
  return opened;
}

}  // namespace shardbus::remember_files
