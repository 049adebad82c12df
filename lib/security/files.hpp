// The small files that hold keys and rules. All errors are invalid_argument and name the path,
// unless that may be a key given in its place.
#pragma once

#include <sys/types.h>
#include <cstddef>
#include <string>
#include <vector>

#include "shardbus/status.hpp"

namespace shardbus::security {

Result<std::string> read_file(const std::string& path, std::size_t bytes_max);
// Fails if the file exists, and leaves none behind if it fails otherwise.
Status create_file(const std::string& path, const std::string& text, mode_t mode);
// The *.key files of a folder in order of name, or `path` itself if it is no folder.
Result<std::vector<std::string>> certificates_in(const std::string& path);
[[nodiscard]] bool is_readable_by_others(const std::string& path);

}  // namespace shardbus::security
