// A protocol 1.0 worker for one type: it is given whole shards and keeps its own mailboxes.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "sim/worker_session.hpp"

namespace shardbus::sim {

class ShardWorker final : public WorkerSession::Host {
 public:
  ShardWorker(PeerContext context, const HostedType& type);

  WorkerSession& session() override { return session_; }
  void on_envelope(const wire::Envelope& envelope) override;
  void start_handlers() override;
  void on_session_end() override;

 private:
  struct Counter {
    ShardId shard;
    std::uint64_t count = 0;
    bool running = false;
    std::deque<std::string> mailbox;
  };

  Counter& counter(std::string_view id);
  void start(Counter& entity);
  void release(ShardId shard);

  HostedType type_;
  std::map<std::string, Counter> entities_;
  std::set<ShardId> releasing_;
  WorkerSession session_;
};

}  // namespace shardbus::sim
