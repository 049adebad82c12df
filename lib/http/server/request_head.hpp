// What RFC 9112 asks a server to refuse, and libmicrohttpd lets through.
#pragma once

#include <cstddef>
#include <cstdint>

struct MHD_Connection;

namespace shardbus::http {

struct RequestHead {
  enum class Fault : std::uint8_t { none, malformed, transfer_coding };

  // For a request whose head has arrived. Once its body has too, this includes the trailers.
  static RequestHead of(MHD_Connection* connection);

  Fault fault = Fault::none;
  std::size_t bytes = 0;  // of the connection's memory, with what a response may repeat of it
};

}  // namespace shardbus::http
