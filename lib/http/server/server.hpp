// An HTTP server on one thread. libmicrohttpd speaks the protocol and does the I/O. This class adds
// the limits that it lacks: deadlines that a trickle of bytes does not extend, and room for a new
// client at the cost of an idle one.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <thread>

#include "http/server/exchange.hpp"
#include "http/server/handshakes.hpp"
#include "http/server/listener.hpp"
#include "http/server/mailbox.hpp"
#include "http/server/tls.hpp"
#include "os/poller.hpp"

struct MHD_Daemon;
#include "http/server/graceful_close.hpp"

namespace shardbus::http {

// Why the server answers by itself. Only after the last two may the request have had an effect.
enum class Refusal : std::uint8_t {
  connections,
  head_size,
  malformed,
  transfer_coding,
  body_size,
  slow,
  request_memory,
  stopping,
  response_memory,
  abandoned
};

struct ServerOptions {
  const char* thread_name = "";
  TlsFiles tls{};
  bool keep_alive = true;
  std::size_t connections = 0;
  std::size_t connection_bytes = 0;  // for the head of a request, and for I/O
  std::size_t head_bytes = 0;        // of those, so that a response fits; 0: heads are not checked
  std::size_t body_bytes = 0;
  std::size_t buffered_bytes = 0;
  milliseconds request_timeout{};
  milliseconds idle_timeout{};
  milliseconds evict_after{};  // how long a connection is idle before a new one may replace it
  milliseconds linger{};       // see GracefulClose
  std::function<void(Exchange&)> handle{};  // called when the head has arrived; must not block
  std::function<Response(Refusal)> refuse{};
  // Before a request is refused in place of `handle`. It may add headers, or respond.
  std::function<void(Exchange&)> greet{};
};

// Threads: the public functions are safe from any once `start` has returned.
class Server {
 public:
  // Connections beyond the limit that wait for their refusal, and as many that are closing.
  static constexpr std::size_t kSpareConnections = 64;
  static constexpr int kStatusEnd = 600;

  explicit Server(ServerOptions options,
                  std::shared_ptr<Mailbox> mailbox = std::make_shared<Mailbox>());
  // Answers the open requests, and gives their clients up to a second to read that.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Errors: exhausted, and those of check_tls.
  Status start(Listener listener);
  Status reload_tls() { return tls_.load(); }
  // Starts a GracefulClose, and waits until all requests have arrived, or until `limit`.
  void begin_close(Clock::time_point limit);
  // Then waits for their responses. Returns the number of requests that were cut.
  std::size_t finish_close(Clock::time_point deadline);
  [[nodiscard]] bool is_closing() const { return close_requested_; }

  [[nodiscard]] const std::string& url() const { return listener_.url; }
  [[nodiscard]] const ServerOptions& options() const { return options_; }
  [[nodiscard]] const std::shared_ptr<Mailbox>& mailbox() const { return mailbox_; }
  [[nodiscard]] const std::shared_ptr<Budget>& budget() const { return budget_; }
  [[nodiscard]] std::size_t connections() const { return admitted_; }
  [[nodiscard]] std::uint64_t responses(int status) const { return responses_.at(status); }

 private:
  friend class Exchange;
  friend class GracefulClose;
  struct Callbacks;
  // Closing a socket with unread input would reset it, and the client would miss its refusal.
  struct Closing {
    Descriptor socket;
    Clock::time_point deadline;
  };

  [[nodiscard]] Clock::time_point now() const { return now_; }
  [[nodiscard]] bool is_stopping() const { return stop_by_ != Clock::time_point::max(); }
  [[nodiscard]] bool is_listening() const { return listener_.socket.get() >= 0; }
  void count_cut(Connection& connection);
  void count_response(int status) { ++responses_.at(status); }
  // libmicrohttpd does not watch the socket of a suspended connection.
  void notice_hangup(Connection& connection);

  void run();
  void run_once();
  [[nodiscard]] bool has_ready_io() const;
  void run_posted();
  void accept_some();
  bool make_room();
  Connection& on_open(MHD_Connection* handle);
  void on_idle(Connection& connection);
  void on_close(Connection& connection);
  void cut(Connection& connection);
  void drain_closing();
  void check_deadlines();
  void close_listener();
  void begin_stop(milliseconds time_to_read);

  const ServerOptions options_;
  TlsIdentity tls_;
  const std::shared_ptr<Mailbox> mailbox_;
  const std::shared_ptr<Budget> budget_;
  Listener listener_;
  os::Poller events_;
  MHD_Daemon* daemon_ = nullptr;
  std::list<Connection> connections_;  // by `idle_since`
  std::list<Closing> closing_;
  Handshakes handshakes_;
  bool accepting_ = true;
  Clock::time_point now_{}, next_check_{}, stop_by_ = Clock::time_point::max();
  std::atomic<std::size_t> admitted_{0};  // connections that are neither surplus nor cut
  std::array<std::atomic<std::uint64_t>, kStatusEnd> responses_{};
  GracefulClose close_{*this};
  std::atomic<bool> close_requested_{false};
  std::size_t cut_requests_ = 0;
  std::promise<std::size_t> ended_;  // with the final number of those
  const std::shared_future<std::size_t> outcome_ = ended_.get_future();
  std::thread thread_;
};

}  // namespace shardbus::http
