// A file that the backup commands hold open.
#pragma once

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>

#include "ctl/session.hpp"

namespace shardbusctl {

struct CloseFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using OpenFile = std::unique_ptr<std::FILE, CloseFile>;

// With the reason in errno.
[[noreturn]] inline void fail_on_file(const char* action, const std::string& path) {
  const std::string reason = std::strerror(errno);
  fail(Exit::failed, std::string("cannot ") + action + " " + path + ": " + reason +
                         "; check the path, its permissions and the free space");
}

}  // namespace shardbusctl
