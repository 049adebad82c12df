#include "ctl/store/archive_input.hpp"

#include <unistd.h>

#include "ctl/store/open_file.hpp"
#include "os/descriptors.hpp"

namespace shardbusctl {
namespace {

OpenFile copy_of_stdin() {
  if (::isatty(STDIN_FILENO) != 0) fail(Exit::usage, "stdin is a terminal; pipe the archive in");
  const char* const variable = std::getenv("TMPDIR");
  const std::string folder = variable != nullptr && *variable != '\0' ? variable : "/var/tmp";
  std::string path = folder + "/shardbus-XXXXXX";
  const int descriptor = ::mkstemp(path.data());
  OpenFile copy(descriptor < 0 ? nullptr : ::fdopen(descriptor, "wb"));
  if (!copy) fail_on_file("copy stdin to", folder);
  ::unlink(path.c_str());
  std::vector<char> buffer(std::size_t{1} << 16U);
  while (const std::size_t size = std::fread(buffer.data(), 1, buffer.size(), stdin)) {
    if (std::fwrite(buffer.data(), 1, size, copy.get()) != size)
      fail_on_file("copy stdin to", folder);
  }
  if (std::ferror(stdin) != 0 || std::fflush(copy.get()) != 0)
    fail_on_file("copy stdin to", folder);
  return copy;
}

}  // namespace

shardbus::Result<shardbus::BackupInfo> with_archive(const std::string& name,
                                                    const ReadArchive& read) {
  if (name != "-") return read(name);
  const OpenFile copy = copy_of_stdin();
  const std::string path = shardbus::os::path_of_descriptor(::fileno(copy.get()));
  auto info = read(path);
  if (info || !info.error().text().starts_with(path)) return info;
  return shardbus::Status(info.error().code(), "stdin" + info.error().text().substr(path.size()));
}

}  // namespace shardbusctl
