// Compression of metrics, spans and the bodies of requests.
#pragma once

#include <zlib.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>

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

// Nothing if the bytes are damaged. It stops as soon as the result is longer than `limit`.
inline std::optional<std::string> gunzip(std::string_view bytes, std::size_t limit) {
  constexpr int kGzipWindow = 16 + MAX_WBITS;
  z_stream stream{};
  if (inflateInit2(&stream, kGzipWindow) != Z_OK) return std::nullopt;
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): zlib only reads it
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
  std::string plain;
  std::array<char, 16384> piece;
  int result = Z_OK;
  while (result == Z_OK && plain.size() <= limit) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = piece.size();
    result = inflate(&stream, Z_NO_FLUSH);
    plain.append(piece.data(), piece.size() - stream.avail_out);
    if (result == Z_STREAM_END && stream.avail_in > 0) result = inflateReset(&stream);
  }
  inflateEnd(&stream);
  return result == Z_STREAM_END || plain.size() > limit ? std::optional(std::move(plain))
                                                        : std::nullopt;
}

}  // namespace shardbus::http
