#include "store/remember_io.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <thread>
#include <utility>

#include "os/descriptors.hpp"
#include "shardbus/status.hpp"

namespace shardbus::remember_files {
namespace {

// A paused process keeps its lock, and must not hang this one.
constexpr std::chrono::seconds kLockTimeout{2};

std::string_view remedy_for(int error) {
  switch (error) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
      return "free some space or raise the limit";
    case EROFS:
    case EACCES:
    case EPERM:
      return "make it writable or choose another directory";
    case EWOULDBLOCK:
      return "resume or stop the process that holds its lock";
    case EMFILE:
    case ENFILE:
      return "raise the limit on open files";
    default:
      return "check the path and its disk";
  }
}

}  // namespace

void throw_io_error(std::string_view action, const Path& path, int error) {
  throw ResultError({Errc::store_unavailable, "the remember store cannot " + std::string(action) +
                                                  " " + path.string() + ": " +
                                                  std::generic_category().message(error) + "; " +
                                                  std::string(remedy_for(error))});
}

File::File(Path path, int flags)
    : path_(std::move(path)), fd_(::open(path_.c_str(), flags | O_CLOEXEC, 0666)) {
  if (fd_ < 0) throw_io_error("open", path_, errno);
}

File::File(File&& other) noexcept
    : path_(std::move(other.path_)), fd_(std::exchange(other.fd_, -1)) {}

File::~File() {
  if (fd_ < 0) return;
  unlock();  // a forked child would keep the lock beyond close()
  ::close(fd_);
}

File File::locked(const Path& path) {
  const auto deadline = std::chrono::steady_clock::now() + kLockTimeout;
  for (;;) {
    const bool last_try = std::chrono::steady_clock::now() > deadline;
    File file(path, O_RDWR | O_CREAT);
    if (::flock(file.fd_, LOCK_EX | LOCK_NB) == 0) {
      // A compaction may have replaced the file between open and flock.
      struct stat named {};
      if (::stat(path.c_str(), &named) == 0 && named.st_ino == file.stamp().inode) return file;
    } else if (errno != EWOULDBLOCK && errno != EINTR) {
      throw_io_error("lock", path, errno);
    }
    if (last_try) throw_io_error("lock", path, EWOULDBLOCK);
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

void File::unlock() const {
  ::flock(fd_, LOCK_UN);
}

FileStamp File::stamp() const {
  struct stat info {};
  if (::fstat(fd_, &info) != 0) throw_io_error("read", path_, errno);
  return {info.st_ino, static_cast<std::size_t>(info.st_size), info.st_mtim.tv_sec,
          info.st_mtim.tv_nsec};
}

std::string File::read() const {
  std::string bytes(stamp().size, '\0');
  for (std::size_t at = 0; at < bytes.size();) {
    const ssize_t count = ::pread(fd_, &bytes[at], bytes.size() - at, static_cast<off_t>(at));
    if (count > 0) {
      at += static_cast<std::size_t>(count);
    } else if (count == 0) {
      bytes.resize(at);
    } else if (errno != EINTR) {
      throw_io_error("read", path_, errno);
    }
  }
  return bytes;
}

void File::append(std::size_t end, std::string_view bytes) const {
  for (std::size_t at = 0; at < bytes.size();) {
    const ssize_t count =
        ::pwrite(fd_, &bytes[at], bytes.size() - at, static_cast<off_t>(end + at));
    if (count >= 0) {
      at += static_cast<std::size_t>(count);
    } else if (const int error = errno; error != EINTR) {
      if (at > 0) truncate(end);
      throw_io_error("write", path_, error);
    }
  }
}

void File::truncate(std::size_t size) const {
  if (::ftruncate(fd_, static_cast<off_t>(size)) != 0) throw_io_error("truncate", path_, errno);
}

void File::start_sync() const {
  os::start_writeback(fd_);
}

void File::sync() const {
  if (::fsync(fd_) != 0) throw_io_error("sync", path_, errno);
}

bool file_exists(const std::string& path) {
  if (::access(path.c_str(), F_OK) == 0) return true;
  if (const int error = errno; error != ENOENT) throw_io_error("open", path, error);
  return false;
}

void sync_directory(const Path& path) {
  File(path, O_RDONLY | O_DIRECTORY).sync();
}

void make_directories(const Path& path, bool sync) {
  if (file_exists(path)) return;
  make_directories(path.parent_path(), sync);
  if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST) throw_io_error("create", path, errno);
  if (sync) sync_directory(path.parent_path());
}

void check_writable(const Path& directory) {
  std::string name = directory / ".probe-XXXXXX";
  const int fd = ::mkostemp(name.data(), O_CLOEXEC);
  if (fd < 0) throw_io_error("write to", directory, errno);
  ::unlink(name.c_str());
  const int error = ::posix_fallocate(fd, 0, 1);
  ::close(fd);
  if (error != 0) throw_io_error("write to", directory, error);
}

}  // namespace shardbus::remember_files
