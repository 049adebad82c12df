// CRC-32 as in gzip and PNG.
#pragma once

#include <cstdint>
#include <string_view>

namespace shardbus::store {

// `previous` is the checksum of the bytes before these.
std::uint32_t crc32_of(std::string_view bytes, std::uint32_t previous = 0);

}  // namespace shardbus::store
