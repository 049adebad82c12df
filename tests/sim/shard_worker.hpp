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
  struct Slot {
    ShardId shard;
    std::unique_ptr<Counter> counter;
    bool running = false;
    std::deque<std::string> mailbox;
  };

  Slot& slot(std::string_view id);
  void start(Slot& entity);
  void release(ShardId shard);

  HostedType type_;
  std::map<std::string, Slot> entities_;
  std::set<ShardId> releasing_;
  WorkerSession session_;
};

}  // namespace shardbus::sim
