// What the server knows of a connection, beside libmicrohttpd's own state.
#pragma once

#include <chrono>
#include <list>
#include <memory>

struct MHD_Connection;

namespace shardbus::http {

class Exchange;
using Clock = std::chrono::steady_clock;

struct Connection {
  MHD_Connection* handle = nullptr;
  int socket = -1;
  std::shared_ptr<void> credentials{};  // those of its TLS handshake
  Clock::time_point deadline{};
  Clock::time_point idle_since{};
  std::shared_ptr<Exchange> exchange{};  // null between requests
  std::list<Connection>::iterator position{};
  bool surplus = false;        // accepted only to be told that the server is full
  bool reusable = false;       // its response has begun, and has not announced a close
  bool owed_response = false;  // to its last request, unless that is a stream or counted as cut
  bool cut = false;            // shut down, which libmicrohttpd has yet to notice
};

}  // namespace shardbus::http
