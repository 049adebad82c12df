// The system calls of the file store. Failures throw ResultError (store_unavailable).
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace shardbus::remember_files {

using Path = std::filesystem::path;

// Tells whether another process has changed or replaced a file.
struct FileStamp {
  std::uint64_t inode = 0;
  std::size_t size = 0;
  std::int64_t modified_s = 0;
  std::int64_t modified_ns = 0;

  friend bool operator==(const FileStamp&, const FileStamp&) = default;
};

class File {
 public:
  File(Path path, int flags);
  // Opens or creates the file, and excludes other writers until `unlock` or the destructor.
  static File locked(const Path& path);
  File(File&& other) noexcept;
  ~File();

  [[nodiscard]] FileStamp stamp() const;
  [[nodiscard]] std::string read() const;
  // Writes at `end`, the file's size. After a failure the file has that size again.
  void append(std::size_t end, std::string_view bytes) const;
  void truncate(std::size_t size) const;
  // Lets the disk work on several files before `sync` waits for the first.
  void start_sync() const;
  void sync() const;
  void unlock() const;

 private:
  Path path_;
  int fd_;
};

[[noreturn]] void throw_io_error(std::string_view action, const Path& path, int error);
bool file_exists(const std::string& path);
void sync_directory(const Path& path);
// `path` is absolute. Also creates its parents.
void make_directories(const Path& path, bool sync);
// Fails if the directory is read-only or its disk is full.
void check_writable(const Path& directory);

}  // namespace shardbus::remember_files
