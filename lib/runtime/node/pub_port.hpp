// A node's PUB port: the frames of events, and the heartbeats that count them.
//
// Threads: `bind` and `begin_run` before all else; the rest from any.
#pragma once

#include "observe/log.hpp"
#include "runtime/shared/event_sink.hpp"
#include "transport/pub_socket.hpp"

namespace shardbus::runtime {

class PubPort final : public EventSink {
 public:
  PubPort(const std::vector<std::string>& types, observe::Log& log);

  // Gives the real endpoint. Errors: address_in_use, bad_address, exhausted.
  Result<std::string> bind(transport::ZmqContext& context, const std::string& endpoint,
                           transport::Guard* guard, std::size_t connections);
  // For each incarnation of the node.
  void begin_run(const std::string& node, std::uint64_t incarnation);
  // Call it every 50 ms at least.
  void service(Time now);
  void close_revoked();
  [[nodiscard]] bool is_idle() const { return waiting_ == 0; }
  // Sends a last heartbeat. That is of another run if events are left, or if there is no time to
  // linger, because commits may then be under way. See PubSocket::close.
  void close(milliseconds linger);
  void add_counters(std::map<std::string, std::uint64_t>& counters) const;

  [[nodiscard]] bool takes(std::string_view type) const override { return counts_.contains(type); }
  [[nodiscard]] std::vector<std::string> types() const override;
  [[nodiscard]] bool has_subscribers() const override { return subscribers_ > 0; }
  [[nodiscard]] bool has_room() const override { return socket_.has_room(); }
  void publish(const std::string& type, std::string_view id,
               std::span<const store::Event> events) override;
  void skip(const std::string& type, std::uint64_t events, std::string_view why) override;
  void lose_count() override { ++doubts_; }
  void set_waiting(std::size_t entities) override { waiting_ = entities; }

 private:
  void send_heartbeats();

  observe::Log& log_;
  std::atomic<std::uint64_t> subscribers_{0}, waiting_{0}, doubts_{0};
  std::atomic<std::uint64_t> sent_{0}, skipped_{0}, disconnects_{0};
  std::mutex mutex_;  // guards the rest, except the keys of `counts_`, which never change
  transport::PubSocket socket_;
  std::map<std::string, std::uint64_t, std::less<>> counts_;  // of committed events, by type
  std::string run_;
  Time last_heartbeat_{};
  bool has_newcomer_ = false;
};

}  // namespace shardbus::runtime
