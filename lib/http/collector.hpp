// The connection to an OTLP collector.
#pragma once

#include <memory>
#include <string>

#include "shardbus/status.hpp"

namespace httplib {
class Client;
}

namespace shardbus::http {

struct CollectorAddress {
  std::string origin;  // "SCHEME://HOST:PORT"
  std::string path;
};

// Errors: bad_address.
Result<CollectorAddress> parse_collector(const std::string& endpoint);

// Threads: one at a time, which blocks SIGPIPE.
class Collector {
 public:
  explicit Collector(CollectorAddress address);
  ~Collector();
  Collector(const Collector&) = delete;
  Collector& operator=(const Collector&) = delete;

  // Returns why the request was not taken, or nothing.
  std::string post(std::string request);

 private:
  std::string path_;
  std::unique_ptr<httplib::Client> client_;
};

}  // namespace shardbus::http
