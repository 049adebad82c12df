#include "http/gateway/static_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "http/gateway/problem.hpp"

namespace shardbus::http {

namespace {

// The folder is resolved each time, since a deployment may replace it by changing a link.
Descriptor open_beneath(const std::string& folder, const std::string& path) {
  if (path.find("/.") != std::string::npos || path.find('\0') != std::string::npos)
    return Descriptor();
  std::error_code error;
  const std::string root = (std::filesystem::canonical(folder, error) / "").string();
  if (error) return Descriptor();
  const std::string real = std::filesystem::canonical(root + path, error).string();
  if (error || !real.starts_with(root)) return Descriptor();
  // Without O_NONBLOCK, a named pipe would hold the server.
  return Descriptor(::open(real.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
}

// By identity, so that no other name leads to it.
bool is_private(const std::vector<std::string>& private_files, const struct stat& file) {
  return std::ranges::any_of(private_files, [&file](const std::string& path) {
    struct stat info {};
    return ::stat(path.c_str(), &info) == 0 && info.st_dev == file.st_dev &&
           info.st_ino == file.st_ino;
  });
}

}  // namespace

void serve_file(const std::string& folder, const std::vector<std::string>& private_files,
                Exchange& exchange) {
  std::string path = exchange.target().path();
  if (path.ends_with('/')) path += "index.html";
  Descriptor file = open_beneath(folder, path);
  struct stat info {};
  if (file.get() < 0 || ::fstat(file.get(), &info) != 0 || !S_ISREG(info.st_mode) ||
      is_private(private_files, info))
    return exchange.respond(
        problem(404, {Errc::invalid_argument, "there is no such file; calls start with /v1/"}));
  if (exchange.method() != "GET" && exchange.method() != "HEAD")
    return exchange.respond(wrong_method("GET, HEAD"));
  exchange.respond_with_file(std::move(file), static_cast<std::uint64_t>(info.st_size),
                             content_type_of(path));
}

}  // namespace shardbus::http
