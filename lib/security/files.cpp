#include "security/files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>

#include "security/key_text.hpp"

namespace shardbus::security {
namespace {

Status file_fault(const std::string& path, const std::string& what) {
  return {Errc::invalid_argument, without_keys(path) + ": " + what};
}

std::string reason(int error) {
  return std::generic_category().message(error);
}

// Empty if all of it was read.
std::string read_all(int descriptor, std::string& text, std::size_t bytes_max) {
  struct stat status {};
  if (::fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode)) return "is not a regular file";
  std::array<char, 4096> buffer{};
  for (;;) {
    const ssize_t size = ::read(descriptor, buffer.data(), buffer.size());
    if (size == 0) return {};
    if (size < 0 && errno != EINTR) return "cannot be read: " + reason(errno);
    if (size > 0) text.append(buffer.data(), static_cast<std::size_t>(size));
    if (text.size() > bytes_max) return "is larger than " + std::to_string(bytes_max) + " bytes";
  }
}

// The errno, or 0.
int write_all(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t size = ::write(descriptor, text.data(), text.size());
    if (size < 0 && errno != EINTR) return errno;
    if (size > 0) text.remove_prefix(static_cast<std::size_t>(size));
  }
  return ::fsync(descriptor) == 0 ? 0 : errno;
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::size_t bytes_max) {
  // Without O_NONBLOCK, a named pipe would hold the caller until it has a writer.
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0)
    return file_fault(path, "cannot be read: " + reason(errno) + "; give the path of the file");
  std::string text;
  const std::string wrong = read_all(descriptor, text, bytes_max);
  ::close(descriptor);
  if (!wrong.empty()) return file_fault(path, wrong);
  return text;
}

Status create_file(const std::string& path, const std::string& text, mode_t mode) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (descriptor < 0 && errno == EEXIST)
    return file_fault(path, "exists already; choose another name, or remove it first");
  if (descriptor < 0) return file_fault(path, "cannot be created: " + reason(errno));
  const int error = write_all(descriptor, text);
  ::close(descriptor);
  if (error == 0) return {};
  ::unlink(path.c_str());
  return file_fault(path, "cannot be written: " + reason(error));
}

Result<std::vector<std::string>> certificates_in(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (!fs::is_directory(path, error)) return std::vector{path};
  std::vector<std::string> files;
  for (fs::directory_iterator entry(path, error); !error && entry != fs::directory_iterator();
       entry.increment(error)) {
    const bool hidden = entry->path().filename().string().starts_with('.');
    if (entry->path().extension() == ".key" && !hidden) files.push_back(entry->path().string());
  }
  if (error) return file_fault(path, "cannot be read: " + error.message());
  if (files.empty())
    return file_fault(path, "has no *.key file; add the nodes' public certificate");
  std::ranges::sort(files);
  return files;
}

bool is_readable_by_others(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 && (status.st_mode & S_IROTH) != 0;
}

}  // namespace shardbus::security
