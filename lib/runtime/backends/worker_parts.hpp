// Flow control for the parts of large turn data, between this node and its workers (TRANSFER.md).
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

class WorkerParts {
 public:
  WorkerParts(DataContext& context, Sessions& sessions) : context_(context), sessions_(sessions) {}

  // Sends `data` in parts as the worker's window allows, and then `last`, the turn's own envelope.
  void send(const Worker& worker, std::uint64_t turn, std::shared_ptr<const std::string> data,
            std::string last);
  // True: the turn's envelope had not been sent, and never will be.
  bool withdraw(std::uint64_t session, std::uint64_t turn);
  void on_ack(std::uint64_t session, std::uint64_t bytes);
  void on_received(const Worker& worker, std::size_t bytes);
  void on_worker_gone(std::uint64_t session) { flows_.erase(session); }

 private:
  struct Queued {
    std::uint64_t turn = 0;
    std::shared_ptr<const std::string> data;
    std::string last;
    std::size_t offset = 0;
  };
  struct Flow {
    bool paced = false;
    std::deque<Queued> queue;
    std::uint64_t sent = 0, acknowledged = 0;
    std::uint64_t received = 0, confirmed = 0;
  };

  void pump(std::uint64_t session, Flow& flow);

  DataContext& context_;
  Sessions& sessions_;
  std::map<std::uint64_t, Flow> flows_;  // by session
};

}  // namespace shardbus::runtime
