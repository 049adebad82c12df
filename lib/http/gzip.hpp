// Compression of metrics and spans.
#pragma once

#include <zlib.h>

#include <string>

namespace shardbus::http {

// False: there was no memory for it, and `bytes` are unchanged.
inline bool gzip_in_place(std::string& bytes) {
  constexpr int kGzipWindow = 16 + MAX_WBITS;
  constexpr std::size_t kGzipFraming = 18;
  std::string packed(compressBound(bytes.size()) + kGzipFraming, '\0');
  z_stream stream{};
  if (deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindow, 8,
                   Z_DEFAULT_STRATEGY) != Z_OK)
    return false;
  stream.next_in = reinterpret_cast<Bytef*>(bytes.data());
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  const bool done = deflate(&stream, Z_FINISH) == Z_STREAM_END;
  deflateEnd(&stream);
  if (done) bytes.assign(packed, 0, stream.total_out);
  return done;
}

}  // namespace shardbus::http
