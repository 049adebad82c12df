// HTTP syntax: turns the head of a request into the bytes of its response. It does no I/O.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "http/exchange.hpp"

namespace shardbus::http {

// Threads: any.
class Protocol {
 public:
  using Handler = std::function<Response(const Request&)>;

  explicit Protocol(Handler handler);
  ~Protocol();
  Protocol(const Protocol&) = delete;
  Protocol& operator=(const Protocol&) = delete;

  // The response says that the connection closes.
  [[nodiscard]] std::string respond(const std::string& head) const;

 private:
  class Parser;
  std::unique_ptr<Parser> parser_;
};

}  // namespace shardbus::http
