// A running client: a client plane, its sockets, and its reactor.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/client_plane.hpp"
#include "observe/log.hpp"
#include "shardbus/options.hpp"
#include "transport/context.hpp"
#include "transport/dealers.hpp"
#include "transport/fork_guard.hpp"
#include "transport/reactor.hpp"

namespace shardbus::client {

// Make it with `connect`.
class ClientCore final : public Messenger,
                         private ClientPort,
                         private transport::DealerHandler,
                         private transport::PassHooks {
 public:
  // Errors: as Client::connect.
  static Result<std::shared_ptr<ClientCore>> connect(const ClientOptions& options);
  ClientCore(const ClientOptions& options, std::optional<transport::Keyring::Keys> keys);
  ~ClientCore() override;

  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override;
  // None: for as long as tells make progress.
  using Patience = std::optional<milliseconds>;
  // What to do about tells that were given up since the last report. They have been logged.
  enum class Losses : std::uint8_t { report, ignore };
  // Errors: as Client::flush.
  Status flush(Patience timeout, Losses losses);
  [[nodiscard]] bool has_told() const { return told_.load(); }
  // Throws std::logic_error within a callback.
  void stop(Patience timeout = {});
  [[nodiscard]] bool stopped() const { return stopped_.load(); }
  [[nodiscard]] bool inherited() const { return fork_.inherited(); }
  // True within a callback: `stop` would wait for it.
  [[nodiscard]] static bool inside_callback() { return transport::Reactor::inside_pass(); }

 private:
  void halt(Patience timeout);
  struct Flush;
  std::shared_ptr<Flush> wait_read(Patience timeout);
  void extend(Flush& flush, Time now);
  void check_flushes();
  Status wait_usable(milliseconds timeout);

  void open(std::uint64_t peer, const std::string& address) override;
  void close(std::uint64_t peer) override;
  bool send(std::uint64_t peer, std::string_view frame) override;
  void log(LogLevel level, std::string_view event, std::string text) override;
  void on_dealer_frame(std::uint64_t peer, std::string_view frame) override;
  void on_dealer_connected(std::uint64_t peer) override;
  void on_dealer_disconnected(std::uint64_t peer) override;
  void on_dealer_refused(std::uint64_t peer, const std::string& why) override;
  void begin_pass(Time now) override;
  bool take(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  bool full() override;
  transport::ReadOutcome read(const transport::Ready& ready) override;
  void end_pass() override;
  void tell_waiter();
  bool input_left() override;
  Time next_deadline() override;

  std::vector<std::string> addresses_;
  observe::Log log_;
  transport::ZmqContext context_;
  ClientPlane plane_;  // touched within passes only
  transport::Reactor reactor_;
  transport::Dealers dealers_;  // after reactor_: it watches their descriptors
  std::mutex usable_mutex_;
  std::condition_variable usable_changed_;
  bool usable_ = false;                          // guarded by usable_mutex_
  bool refused_ = false;                         // by every node; guarded by usable_mutex_
  std::vector<std::shared_ptr<Flush>> flushes_;  // touched within passes only
  bool halted_ = false;                          // likewise
  std::atomic<std::uint64_t> reported_{0};       // of the tells that were given up
  std::atomic<std::uint64_t> reported_denials_{0};
  std::atomic<bool> told_{false};
  std::mutex halting_;
  std::atomic<bool> stopped_{false};
  transport::ForkGuard fork_{stopped_};
};

}  // namespace shardbus::client
