// How nodes tell a database from its copies, which have the same identity.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace shardbus {

// The server that a node uses for one database. All numbers have 53 bits.
struct ServerMark {
  static constexpr std::size_t kPerNodeMax = 192;
  // Whether the node has shown that it shares the members' server. The wire has these numbers.
  enum class Proof : std::uint8_t { pending = 0, passed = 1, failed = 2 };

  std::uint64_t database = 0;  // see store::Timeline
  std::uint64_t system = 0;    // the same for a server and its physical copies; 0: unknown
  std::uint64_t run = 0;       // differs between any two servers, and after each restart
  bool reached = false;
  // The system that the node has voted to change to, or 0; see store::SwitchoverVote.
  std::uint64_t successor = 0, round = 0;
  Proof proof = Proof::pending;
  friend bool operator==(const ServerMark&, const ServerMark&) = default;
};

// A second base of a Store whose database can have live copies. Threads: safe from any.
class ServerWitness {
 public:
  virtual ~ServerWitness() = default;
  // That of the first database comes first.
  [[nodiscard]] virtual std::vector<ServerMark> own_servers() const = 0;
  // Replaces what is known of the other members. The store changes to another system only after
  // all of them have voted for it.
  virtual void set_other_servers(const std::vector<ServerMark>& marks) = 0;
};

}  // namespace shardbus
