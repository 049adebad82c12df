// A node's PULL port: turns messages of four frames into tells.
//
// Each sender has a queue, and is not read while that has a message that must wait. So a full
// mailbox or a rate limit holds up only the senders that it concerns.
//
// Threads: any, but never within a pass, except `add_counters`. It has one of its own.
#pragma once

#include <deque>
#include <mutex>

#include "observe/log.hpp"
#include "runtime/node/link.hpp"
#include "transport/pull_socket.hpp"

namespace shardbus::runtime {

class PullPort final : private transport::PullHandler {
 public:
  PullPort(std::unique_ptr<transport::PullSocket> socket, observe::Log& log)
      : log_(log), socket_(std::move(socket)) {}
  ~PullPort() override { stop(); }

  // The link must outlast `stop`.
  void start(Link& link);
  // Makes the senders disconnect. It is drained once the node has all that they have sent.
  void finish(Time deadline);
  [[nodiscard]] bool is_drained() const { return drained_; }
  // Whether it has stopped waiting for a sender that may have had more.
  [[nodiscard]] bool gave_up() const { return gave_up_; }
  // The messages that it has read, but the node has no room for.
  [[nodiscard]] std::uint64_t waiting() const { return queued_; }
  void stop();
  void add_counters(std::map<std::string, std::uint64_t>& counters) const;

 private:
  struct Sender {
    std::string alias, key;
    std::deque<Frames> queue{};
    std::shared_ptr<access::RateLimit> rate{};
  };

  void on_message(const transport::Pusher& from, Frames frames, std::size_t count) override;
  void on_ended(const transport::TcpRelay::Ended& connection) override;
  void loop(Link& link);
  // Both give the number of messages that have left the queues.
  std::size_t submit(DataPlane& plane);
  std::size_t submit(DataPlane& plane, Sender& sender);

  observe::Log& log_;
  // These are for its thread, and for the passes that it waits for.
  std::unique_ptr<transport::PullSocket> socket_;
  std::map<std::string, std::shared_ptr<Sender>> connected_;  // by alias
  std::deque<std::shared_ptr<Sender>> waiting_;               // those with a queue, in turn

  std::atomic<std::uint64_t> queued_{0}, queued_bytes_{0}, told_{0}, bad_{0}, disconnects_{0};
  std::atomic<bool> finishing_{false}, drained_{false}, gave_up_{false}, stopping_{false};
  std::atomic<Duration> patience_{};
  os::Wakeup wakeup_;
  std::mutex joining_;
  std::thread thread_;
};

}  // namespace shardbus::runtime
