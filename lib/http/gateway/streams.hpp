// Watches and followers as server-sent events.
#pragma once

#include <set>

#include "http/gateway/admission.hpp"
#include "http/gateway/failures.hpp"
#include "http/server/server.hpp"

namespace shardbus::http {

// Must outlive the server. Threads: the server's; `size` on any.
class Streams {
 public:
  explicit Streams(Failures& failures) : failures_(failures) {}

  void open(Server& server, Exchange& exchange, Caller caller, std::shared_ptr<Messenger> via,
            const Outgoing& read);
  void end_revoked(Admission& admission);
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  struct Value;
  class Values;
  class Stream;

  Failures& failures_;
  std::shared_ptr<Values> values_;
  std::set<Stream*> open_;
  std::atomic<std::size_t> size_{0};
};

}  // namespace shardbus::http
