#include "store/checksum.hpp"

#ifdef SHARDBUS_WITH_ZLIB
#include <zlib.h>
#endif

namespace shardbus::store {

std::uint32_t crc32_of(std::string_view bytes, std::uint32_t previous) {
#ifdef SHARDBUS_WITH_ZLIB
  if (bytes.empty()) return previous;  // zlib takes a null pointer as a request to start over
  return static_cast<std::uint32_t>(
      crc32_z(previous, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
#else
  // Slow, but a program that stores little or nothing builds without zlib.
  std::uint32_t crc = ~previous;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * 0xEDB88320U);
  }
  return ~crc;
#endif
}

}  // namespace shardbus::store
