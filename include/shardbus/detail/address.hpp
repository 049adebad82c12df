// The library's parser of addresses, for the programs. Not part of the API.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "shardbus/export.hpp"

namespace shardbus::detail {

// Reads "[tcp://]HOST:PORT" as a node does. False: it is no address.
SHARDBUS_EXPORT bool split_address(std::string_view text, std::string& host, std::uint16_t& port);

}  // namespace shardbus::detail
