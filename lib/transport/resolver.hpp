// Resolves host names for one node or client without blocking it.
//
// Each lookup runs on its own thread, so a stalled name delays no other. getaddrinfo cannot be
// interrupted: those threads are never joined, and share ownership of what they write to.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/time.hpp"

namespace shardbus::transport {

// Lookups are numbered from 1 in the order they start.
using LookupNumber = std::uint64_t;

// What is known about one name.
struct Records {
  enum class Outcome : std::uint8_t { pending, found, no_address, failed };
  // Literals, IPv4 first; at most 256. They outlive later lookups that find nothing, so that an
  // outage of the name server does not prevent reconnecting.
  std::vector<std::string> hosts;
  LookupNumber found_by = 0;  // the lookup that returned `hosts`
  LookupNumber finished = 0;  // the newest lookup that has ended; the two fields below are its
  Outcome outcome = Outcome::pending;
  std::string error = "the name server has not answered";
};

// "the name HOST cannot be resolved: REASON"
std::string unresolved(const std::string& host, const Records& records);

class Resolver {
 public:
  Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Starts a lookup, or joins one that is running. Returns its number.
  LookupNumber refresh(const std::string& host);
  [[nodiscard]] Records find(const std::string& host) const;
  // Refreshes the name and blocks until that has ended, at most for `timeout`. For startup only.
  Records wait_for(const std::string& host, Duration timeout);
  // Grows whenever a lookup ends.
  [[nodiscard]] std::uint64_t version() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace shardbus::transport
