// Keeps the write-ahead log in proportion to the free space, and able to be emptied on a full disk.
#pragma once

#include <sqlite3.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <thread>

namespace shardbus::store::sqlite {

// Replaces SQLite's automatic checkpoints, which run only after a commit has succeeded, and never
// restart the log while readers overlap. Threads: that of the writing connection.
class Checkpointer {
 public:
  Checkpointer(sqlite3* database, int page_bytes) : database_(database), page_bytes_(page_bytes) {
    const auto note = [](void* self, sqlite3*, const char*, int pages) {
      static_cast<Checkpointer*>(self)->logged_pages_ = pages;
      return SQLITE_OK;
    };
    sqlite3_wal_hook(database, note, this);
  }
  ~Checkpointer() { sqlite3_wal_hook(database_, nullptr, nullptr); }
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  // Grows the database file before a commit. Otherwise the log could take the very space that is
  // needed to empty it. False: there is no room.
  //
  // Another program's checkpoint may be writing committed pages past the file's end, so only pages
  // after those are touched. SQLITE_FCNTL_SIZE_HINT would write zeros into them.
  [[nodiscard]] bool reserve(std::int64_t committed_pages, std::int64_t pages) {
    if (pages <= committed_pages) return true;
    sqlite3_file* file = nullptr;
    sqlite3_file_control(database_, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&file));
    sqlite3_int64 size = 0;
    if (file->pMethods->xFileSize(file, &size) != SQLITE_OK) return false;
    const std::int64_t first = std::max<std::int64_t>(committed_pages, size / page_bytes_);
    const std::string zeros(static_cast<std::size_t>(page_bytes_), '\0');
    for (std::int64_t page = first; page < pages; ++page) {
      const int code = file->pMethods->xWrite(file, zeros.data(), page_bytes_, page * page_bytes_);
      if (code == SQLITE_OK) continue;
      file->pMethods->xTruncate(file, first * page_bytes_);
      return false;
    }
    return true;
  }

  // Between transactions. Empties the log if it is over its limit, or `at_any_size`. After a
  // failure the log is intact, and the next call tries again.
  void trim(bool at_any_size) {
    const std::int64_t logged = logged_pages_ * page_bytes_;
    if (logged < kSmallestLimit && !at_any_size) return;
    const auto [file_bytes, limit] = measure();
    if (logged < limit && !at_any_size) return;
    // A long reader, such as a backup, must not delay every commit.
    const bool waits = at_any_size || logged >= wait_from_bytes_;
    if (waits) wait_from_bytes_ = logged + limit;
    // Overwriting a file syncs faster than growing it.
    const int mode =
        file_bytes > 2 * limit ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_RESTART;
    if (checkpoint(mode, waits ? kPausesMax : 0)) logged_pages_ = wait_from_bytes_ = 0;
  }

 private:
  static constexpr std::int64_t kSmallestLimit = 256 << 10;
  // A batch touches a page for each entity, so SQLite's 4 MB would checkpoint every few commits.
  static constexpr std::int64_t kLargestLimit = 32 << 20;
  static constexpr std::chrono::milliseconds kPause{2};
  static constexpr int kPausesMax = 50;

  struct Space {
    std::int64_t file_bytes = 0;
    std::int64_t limit = kLargestLimit;
  };

  [[nodiscard]] Space measure() const {
    const char* path = sqlite3_filename_wal(sqlite3_db_filename(database_, "main"));
    struct stat file {};
    struct statvfs volume {};
    if (::stat(path, &file) != 0 || ::statvfs(path, &volume) != 0 || volume.f_blocks == 0)
      return {file.st_size};
    const std::int64_t share =
        static_cast<std::int64_t>(volume.f_bavail * volume.f_frsize / 8) + file.st_size / 8;
    return {file.st_size, std::clamp(share, kSmallestLimit, kLargestLimit)};
  }

  // A busy handler would wait for one reader's slot, which later readers can keep taking.
  bool checkpoint(int mode, int pauses) {
    while (true) {
      const int code = sqlite3_wal_checkpoint_v2(database_, "main", mode, nullptr, nullptr);
      if (code != SQLITE_BUSY || pauses-- == 0) return code == SQLITE_OK;
      std::this_thread::sleep_for(kPause);
    }
  }

  sqlite3* database_;
  int page_bytes_;
  std::int64_t logged_pages_ = 0;
  std::int64_t wait_from_bytes_ = 0;
};

}  // namespace shardbus::store::sqlite
