#include "store/sqlite/file_lock.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <mutex>
#include <system_error>
#include <thread>

#include "store/session.hpp"

namespace shardbus::store::sqlite {
namespace {

struct OpenFile {
  int descriptor = -1;
  int users = 0;
  bool locked = false;
};

// Closing any descriptor of a file drops all POSIX locks of the process on it, including SQLite's.
// So all stores on a file share one descriptor, and the last of them closes it.
struct OpenFiles {
  std::mutex mutex;
  std::map<FileLock::FileId, OpenFile> files;
};

OpenFiles& open_files() {
  static auto* files = new OpenFiles;  // A store may be closed during static destruction.
  return *files;
}

[[noreturn]] void cannot_open(const DriverOptions& options, const std::string& reason) {
  fail(Errc::store_unavailable, "cannot open " + options.location + ": " + reason +
                                    "; check the path, its directory and their permissions");
}

FileLock::FileId share_file(const DriverOptions& options) {
  const std::lock_guard lock(open_files().mutex);
  auto& files = open_files().files;
  struct stat info {};
  const bool exists = ::stat(options.target.c_str(), &info) == 0;
  if (exists && !S_ISREG(info.st_mode)) cannot_open(options, "it is not a regular file");
  // Root could write to it, but somebody meant it to stay as it is.
  if (exists && !options.read_only && (info.st_mode & 0222U) == 0) {
    cannot_open(options, "the file is read-only");
  }
  if (!exists || !files.contains({info.st_dev, info.st_ino})) {
    const int flags = options.read_only ? O_RDONLY : O_RDWR | O_CREAT;
    const int descriptor = ::open(options.target.c_str(), flags | O_CLOEXEC, 0644);
    if (descriptor < 0) cannot_open(options, std::generic_category().message(errno));
    ::fstat(descriptor, &info);
    files.try_emplace({info.st_dev, info.st_ino}, OpenFile{descriptor});
  }
  ++files[{info.st_dev, info.st_ino}].users;
  return {info.st_dev, info.st_ino};
}

}  // namespace

FileLock::FileLock(const DriverOptions& options) : id_(share_file(options)) {
  if (options.read_only) return;
  // A process that was just killed, or a reader in has_writer(), lets go in a moment.
  int error = try_lock();
  for (int attempt = 0; error == EWOULDBLOCK && attempt < 50; ++attempt) {
    std::this_thread::sleep_for(milliseconds(10));
    error = try_lock();
  }
  if (error == 0) return;
  release();
  if (error != EWOULDBLOCK && error != EBUSY) {
    cannot_open(options, std::generic_category().message(error));
  }
  fail(Errc::config_mismatch, options.location +
                                  " is in use by another node. SQLite serves one node; use "
                                  "PostgreSQL (postgresql://...) for a cluster");
}

FileLock::~FileLock() {
  release();
}

int FileLock::try_lock() {
  const std::lock_guard lock(open_files().mutex);
  OpenFile& file = open_files().files[id_];
  if (file.locked) return EBUSY;
  if (::flock(file.descriptor, LOCK_EX | LOCK_NB) != 0) return errno;
  file.locked = writer_ = true;
  return 0;
}

void FileLock::release() {
  const std::lock_guard lock(open_files().mutex);
  OpenFile& file = open_files().files[id_];
  if (writer_) {
    ::flock(file.descriptor, LOCK_UN);
    file.locked = false;
  }
  if (--file.users > 0) return;
  ::close(file.descriptor);
  open_files().files.erase(id_);
}

bool FileLock::has_writer() const {
  const std::lock_guard lock(open_files().mutex);
  const OpenFile& file = open_files().files[id_];
  if (file.locked || ::flock(file.descriptor, LOCK_SH | LOCK_NB) != 0) return true;
  ::flock(file.descriptor, LOCK_UN);
  return false;
}

}  // namespace shardbus::store::sqlite
