// Keeps a database file to one writer, under any of its names.
#pragma once

#include <sys/types.h>

#include <utility>

#include "store/drivers.hpp"

namespace shardbus::store::sqlite {

// It must outlive the connections to the file. The lock ends with the process.
class FileLock {
 public:
  using FileId = std::pair<dev_t, ino_t>;

  // A writer creates the file and locks it; a reader does neither. Throws ResultError.
  explicit FileLock(const DriverOptions& options);
  ~FileLock();
  FileLock(const FileLock&) = delete;
  FileLock& operator=(const FileLock&) = delete;

  // Whether a writer, in any process, has the file open.
  [[nodiscard]] bool has_writer() const;

 private:
  int try_lock();  // errno, or 0
  void release();

  FileId id_;
  bool writer_ = false;
};

}  // namespace shardbus::store::sqlite
