// The bytes of a log of remembered ids (lib/docs/state/remember.md, "File format").
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/status.hpp"

namespace shardbus::remember_files {

struct LogContent {
  std::vector<std::string> ids;  // sorted
  std::size_t valid_bytes = 0;   // what follows is a torn tail
};

// Errors: store_corrupt, version_mismatch. The text continues a sentence that names the file.
Result<LogContent> decode_log(std::string_view bytes);
std::string encode_log(const std::vector<std::string>& ids);
void append_record(std::string& out, std::string_view id, bool remembered);

// One path component, distinct for distinct names even where the file system ignores case.
std::string directory_name(std::string_view name);

}  // namespace shardbus::remember_files
