// The files of lib/http/console, compiled in.
#pragma once

#include <span>
#include <string_view>

namespace shardbus::http {

struct ConsoleFile {
  std::string_view name;
  std::string_view content;
};

std::span<const ConsoleFile> console_files();

}  // namespace shardbus::http
