// The files of an application's pages.
#pragma once

#include "http/server/exchange.hpp"

namespace shardbus::http {

// Serves no hidden file, and follows no link that leaves the folder.
void serve_file(const std::string& folder, Exchange& exchange);

}  // namespace shardbus::http
