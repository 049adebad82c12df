// Where the seeds of a node come from: an address, a name with any number of addresses, or a file.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/status.hpp"
#include "transport/endpoint.hpp"

namespace shardbus::transport {

// "tcp://10.0.0.1:7400", "tcp://db1:7400", "dns://shardbus.svc:7400", "file:///etc/seeds".
enum class SeedKind : std::uint8_t { address, host, name, file };
struct SeedSource {
  SeedKind kind = SeedKind::address;
  std::string text;    // trimmed, with its scheme in lower case
  Endpoint endpoint;   // of all but a file
  std::string path{};  // of a file
};

// Errors: bad_address with the text and what is wrong with it.
Result<SeedSource> parse_seed(std::string_view text);
// The `text` of each seed in NodeOptions::seeds, whose elements may be comma-separated lists.
// Errors: as parse_seed.
Result<std::vector<std::string>> normal_seeds(const std::vector<std::string>& configured);

// The valid entries of a seed file; at most 256.
struct SeedFile {
  std::vector<SeedSource> entries;
  std::string trouble;  // what is wrong with the file or its other entries
};
// Blocks for as long as the file system takes.
SeedFile read_seed_file(const std::string& path);

// Whether who has this address, and listens there, is the only one that can: so it may take a first
// seed that is written as a name for itself. IPv6 addresses count only if there is no IPv4 one, as
// a dual-stack host has both.
bool names_one_node(const std::vector<std::string>& addresses);

}  // namespace shardbus::transport
