// The files of an application's pages.
#pragma once

#include "http/server/exchange.hpp"

namespace shardbus::http {

// Serves no hidden or private file, and follows no link that leaves the folder.
void serve_file(const std::string& folder, const std::vector<std::string>& private_files,
                Exchange& exchange);

}  // namespace shardbus::http
