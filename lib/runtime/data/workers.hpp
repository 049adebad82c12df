// Entities in attached workers: client processes that host types.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/byte_lease.hpp"
#include "core/region/region_types.hpp"
#include "runtime/data/context.hpp"
#include "runtime/data/dispatch.hpp"
#include "wire/codec.hpp"

namespace shardbus::runtime {

// Decides which worker has which shard, and how long messages wait for one, or for its credit. When
// a worker gives a shard back, or is gone, it decides what becomes of the messages and states.
class Workers {
 public:
  struct Waiting {  // for a host, or for a worker's credit
    ShardId shard;
    core::Parked message;
    Time since{};  // without a host
    ByteLease lease{};
  };

  explicit Workers(DataContext& context) : context_(context) {}

  // --- by session number ---
  void add(std::uint64_t session, const std::string& label, const std::vector<HostedType>& types);
  // `unsent`: the frames that its socket did not take.
  void remove(std::uint64_t session, std::vector<std::string> unsent);
  // The worker wants to go: it gets nothing new, and is asked for all of its shards. GOODBYE says
  // that it has given back the last one.
  void give_back(std::uint64_t session);
  void on_credit(std::uint64_t session);
  void on_released(std::uint64_t session, wire::Released message);

  // --- by type ---
  [[nodiscard]] bool has(const Type& type) const;
  // Whether messages or states wait here for a host.
  [[nodiscard]] bool keeps(const Type& type) const;
  // Ends the sessions of all that host it.
  void dismiss(Type& type, std::string_view why);
  // Gives back all workers of these types: no other node hosts them, so the workers have to go to
  // one. Repeating it does no harm.
  void send_away(const std::vector<std::string>& types);
  // It has a new host, or one less: what waits for one goes to whoever there is.
  void settle(Type& type);

  // --- by shard ---
  void deliver(Type& type, Waiting waiting);
  void restore(Type& type, ShardId shard, core::SavedEntity entity);
  // Asks for the shard, and calls Dispatch::on_stopped once it is back. False: no worker has it.
  bool stop(Type& type, ShardId shard);
  // See Hosts::drop. Adds what no worker has begun to `unstarted`, oldest first.
  void drop(Type& type, ShardId shard, bool fenced, std::vector<core::Parked>& unstarted);
  // Take out what waits for a host of the shard, oldest first.
  void take_messages(Type& type, ShardId shard, std::vector<core::Parked>& unstarted);
  [[nodiscard]] std::vector<core::SavedEntity> take_states(Type& type, ShardId shard);
  // Counts states of any host, and logs them with the next tick.
  void note_lost(Type& type, ShardId shard, std::size_t states);

  // This node leaves: messages without a host wait as long as their shard is here.
  void begin_leave() { leaving_ = true; }
  // Counts and logs the states that nobody took.
  void give_up_states();
  void tick();
  [[nodiscard]] Time next_deadline() const;
  // Of all messages that wait here.
  [[nodiscard]] std::size_t waiting_bytes() const { return waiting_bytes_; }

 private:
  struct Hosting {  // one entity type
    Type* type = nullptr;
    std::vector<std::uint64_t> workers;
    std::vector<std::uint64_t> worker_of;  // per shard; 0: none yet
    std::deque<Waiting> orphans;           // no host at the moment
    std::vector<std::pair<ShardId, core::SavedEntity>> orphan_states;
    std::set<std::uint32_t> lost_shards;  // their states were lost, and nobody has been told yet
    std::size_t lost_states = 0;
  };
  // A shard that a worker was asked to give back.
  struct Releasing {
    // What becomes of the states: they go along with the shard; its life is over, and nobody waits
    // for them; the shard stays on this node, and they wait for its next host; or it did not stay
    // so long, and they are lost.
    enum class Then : std::uint8_t { stream, nothing, stay, lose };
    [[nodiscard]] bool over() const { return then == Then::nothing || then == Then::lose; }
    Time since{};
    Then then = Then::stream;
    std::vector<core::SavedEntity> states{};  // of the parts that came so far
    std::size_t state_bytes = 0;              // with their ids
    std::deque<Waiting> waiting{};            // what the worker does not get any more
    std::vector<Waiting> returned{};          // it had these and did not start them: they go first
  };
  struct Worker {
    std::string label;
    bool parting = false;  // gives everything back; until it has our GOODBYE
    std::vector<Type*> types;
    std::deque<std::pair<Type*, Waiting>> waiting;                           // for credit
    std::map<std::pair<std::uint32_t, std::uint32_t>, Releasing> releasing;  // by type, shard
  };

  // Pending asks name the node that has them; a worker's session gets a number no node can have.
  static NodeKey key_of(std::uint64_t session) {
    return NodeKey{session | (std::uint64_t{1} << 63)};
  }
  Hosting& hosting_of(Type& type);
  std::uint64_t choose(Hosting& hosting, ShardId shard);
  bool pass(std::uint64_t session, const Type& type, const Waiting& waiting);
  void settle(Type& type, Waiting waiting);
  void expire_orphans(Hosting& hosting);
  // workers_releases.cpp
  Releasing* releasing_of(const Type& type, ShardId shard);
  void release(const Type& type, ShardId shard, std::uint64_t session, Releasing::Then then);
  void set_aside(Worker& worker);
  void released(Type& type, ShardId shard, std::uint64_t session, Releasing part);
  bool take_part(Releasing& part, std::vector<wire::EntityState>& states);
  void refuse_release(std::uint64_t session, const wire::Released& part, Errc code,
                      const std::string& why);
  void take_unbegun(std::uint64_t session, const ShardName& shard, std::string_view raw,
                    Releasing& part);
  void say_goodbye_if_parted(std::uint64_t session);
  void force_releases();
  // workers_states.cpp
  void keep_unsent_states(std::uint64_t session, Worker& worker, std::vector<std::string>& unsent);
  void tell_of_lost();

  DataContext& context_;
  std::size_t waiting_bytes_ = 0;              // before what leases of it
  std::map<std::uint32_t, Hosting> hostings_;  // by Type::index
  std::map<std::uint64_t, Worker> workers_;    // by session
  bool leaving_ = false;
  bool lost_ = false;  // something is to be told of
};

}  // namespace shardbus::runtime
