// Finds out whether a peer whose connection broke is dead: whether the kernel at its address still
// lets anybody in.
//
// A refused connection proves that the process that had the port is gone (DESIGN 7); anything else
// proves nothing. A process that dies closes its sockets one after the other, so for a moment its
// port may still take a connection. That connection is kept: it ends when the port goes, and then
// the address is tried again. Never blocks.
//
// For a host name, every address that it has had during the peer's life must refuse. Older records
// may be those of a predecessor, and the newest alone those of a replacement.
#pragma once

#include <poll.h>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "transport/endpoint.hpp"
#include "transport/resolver.hpp"

namespace shardbus::transport {

class DeathProbe {
 public:
  explicit DeathProbe(Resolver& resolver) : resolver_(resolver) {}
  ~DeathProbe();
  DeathProbe(const DeathProbe&) = delete;
  DeathProbe& operator=(const DeathProbe&) = delete;

  // Collects the addresses of a named peer from now until `forget`.
  void track(std::uint64_t peer, const std::string& endpoint);
  void forget(std::uint64_t peer) { names_.erase(peer); }
  // Asks for a second, or until it is proven.
  void start(std::uint64_t peer, const std::string& endpoint, Time now);
  // Peers that are proven dead since the last call.
  std::vector<std::uint64_t> collect(Time now);
  // What `collect` waits for: these descriptors, or this time.
  void add_waits(std::vector<pollfd>& items) const;
  [[nodiscard]] Time next_deadline() const;

 private:
  enum class State : std::uint8_t { pausing, connecting, connected, refused };
  struct Target {
    State state = State::pausing;
    int descriptor = -1;
    Time next_try{};  // while pausing
    Duration pause{};
  };
  struct Watch {
    std::uint16_t port = 0;
    std::map<std::string, Target> targets;  // by literal host
    Time until{};
    LookupNumber lookup = 0;  // whose records are awaited, until `lookup_until`
    Time lookup_until{};
    Time next_look = kNever;  // for them
  };
  struct Name {
    std::string host;
    LookupNumber since = 0;
    LookupNumber finished = 0;
    std::set<std::string> hosts{};
  };
  void read_records();
  bool is_proven(std::uint64_t peer, Watch& watch, Time now);
  static void look(Target& target, const Endpoint& endpoint, Time now);
  static void judge(Target& target, int error, Time now);
  static void close_connection(Target& target);

  Resolver& resolver_;
  std::uint64_t resolver_version_ = 0;
  std::map<std::uint64_t, Name> names_;
  std::map<std::uint64_t, Watch> watches_;
};

}  // namespace shardbus::transport
