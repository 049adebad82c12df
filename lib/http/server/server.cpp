#include "http/server/server.hpp"

#include <fcntl.h>
#include <gnutls/abstract.h>
#include <microhttpd.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>

#include "os/tcp_state.hpp"
#include "transport/ip_address.hpp"
#include "transport/threads.hpp"

namespace shardbus::http {

namespace {

constexpr milliseconds kCheckInterval{200};
constexpr milliseconds kCloseCheckInterval{10};  // no event says that data was acknowledged
constexpr milliseconds kPartingTime{5000};       // for a surplus or closing connection

// False: the client has closed its side.
bool discard_input(int socket) {
  std::array<char, 65536> ignored;
  const ssize_t size = ::recv(socket, ignored.data(), ignored.size(), MSG_DONTWAIT);
  return size > 0 || (size < 0 && errno == EAGAIN);
}

}  // namespace

// No exception may pass through libmicrohttpd. One closes its connection instead.
struct Server::Callbacks {
  static void on_connection(void* self, MHD_Connection* handle, void** context,
                            MHD_ConnectionNotificationCode code) try {
    Server& server = *static_cast<Server*>(self);
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
      *context = &server.on_open(handle);
    } else if (*context != nullptr) {
      server.on_close(*static_cast<Connection*>(*context));
    }
  } catch (const std::exception&) {
    *context = nullptr;
  }

  static void* on_target(void* self, const char* target, MHD_Connection* handle) try {
    Server& server = *static_cast<Server*>(self);
    auto* const connection = static_cast<Connection*>(
        MHD_get_connection_info(handle, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context);
    if (connection == nullptr || connection->cut) return nullptr;
    if (!connection->surplus) connection->deadline = server.now_ + server.options_.request_timeout;
    connection->reusable = false;
    connection->owed_response = true;
    if (server.close_.begun()) server.close_.on_request();
    connection->exchange =
        std::make_shared<Exchange>(server, *connection, target == nullptr ? "" : target);
    return connection;
  } catch (const std::exception&) {
    return nullptr;
  }

  static MHD_Result on_request(void*, MHD_Connection*, const char*, const char* method,
                               const char* version, const char* data, std::size_t* size,
                               void** context) try {
    const auto* const connection = static_cast<Connection*>(*context);
    if (connection == nullptr || connection->cut) return MHD_NO;
    Exchange& exchange = *connection->exchange;
    if (exchange.stage_ == Exchange::Stage::head)
      return exchange.on_head(method, version) ? MHD_YES : MHD_NO;
    if (*size > 0) return exchange.on_data({data, std::exchange(*size, 0)}) ? MHD_YES : MHD_NO;
    return exchange.on_complete() ? MHD_YES : MHD_NO;
  } catch (const std::exception&) {
    return MHD_NO;
  }

  static void on_done(void* self, MHD_Connection*, void** context, MHD_RequestTerminationCode) {
    if (auto* const connection = static_cast<Connection*>(std::exchange(*context, nullptr)))
      static_cast<Server*>(self)->on_idle(*connection);
  }

  // parse_target decodes instead. Recent releases would refuse an id with %00.
  static std::size_t keep_escapes(void*, MHD_Connection*, char* text) { return std::strlen(text); }

  // libmicrohttpd insists on a source of certificates, but on_open gives each session its own.
  static int no_certificate(gnutls_session_t, const gnutls_datum_t*, int,
                            const gnutls_pk_algorithm_t*, int, gnutls_pcert_st**, unsigned*,
                            gnutls_privkey_t*) {
    return -1;
  }
};

Server::Server(ServerOptions options, std::shared_ptr<Mailbox> mailbox)
    : options_(std::move(options)),
      tls_(options_.tls),
      mailbox_(std::move(mailbox)),
      budget_(std::make_shared<Budget>(options_.buffered_bytes)) {}

Server::~Server() {
  if (thread_.joinable()) {
    mailbox_->post([this] { begin_stop(std::chrono::seconds(1)); });
    thread_.join();
  }
  if (daemon_ != nullptr) MHD_stop_daemon(daemon_);
  mailbox_->close();
}

Status Server::start(Listener listener) {
  if (Status loaded = tls_.load(); !loaded) return loaded;
  listener_ = std::move(listener);
  const bool secure = tls_.credentials() != nullptr;
  if (secure) listener_.url.insert(4, "s");
  const unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
                         (secure ? MHD_USE_TLS : MHD_NO_FLAG);
  // clang-format off
  daemon_ = MHD_start_daemon(flags, 0, nullptr, nullptr, &Callbacks::on_request, this,
      MHD_OPTION_NOTIFY_CONNECTION, &Callbacks::on_connection, this,
      MHD_OPTION_URI_LOG_CALLBACK, &Callbacks::on_target, this,
      MHD_OPTION_NOTIFY_COMPLETED, &Callbacks::on_done, this,
      MHD_OPTION_UNESCAPE_CALLBACK, &Callbacks::keep_escapes, this,
      MHD_OPTION_CONNECTION_LIMIT, static_cast<unsigned>(options_.connections + kSpareConnections),
      MHD_OPTION_CONNECTION_MEMORY_LIMIT, options_.connection_bytes,
      MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1,
      // Probes often lack a Host header. Without keep-alive, leniency can smuggle no request.
      MHD_OPTION_STRICT_FOR_CLIENT, options_.keep_alive ? 0 : -1,
      secure ? MHD_OPTION_HTTPS_CERT_CALLBACK : MHD_OPTION_END, &Callbacks::no_certificate,
      MHD_OPTION_HTTPS_PRIORITIES, "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1",
      MHD_OPTION_END);
  // clang-format on
  if (daemon_ == nullptr ||
      !events_.add(MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd,
                   os::Interest::input, nullptr) ||
      !events_.add(mailbox_->descriptor(), os::Interest::input, mailbox_.get()) ||
      !events_.add(handshakes_.descriptor(), os::Interest::input, &handshakes_) ||
      !events_.add(listener_.socket.get(), os::Interest::input, &listener_))
    return {Errc::exhausted, "the HTTP server lacks descriptors or memory; raise ulimit -n"};
  try {
    thread_ = transport::start_thread(options_.thread_name, [this] { run(); });
  } catch (const std::system_error& error) {
    return {Errc::exhausted, std::string("the HTTP server's thread: ") + error.what()};
  }
  return {};
}

void Server::begin_close(Clock::time_point limit) {
  // A request that comes at the end of the linger time must still arrive within the limit.
  const Clock::time_point linger_limit = limit - (limit - Clock::now()) / 4;
  close_requested_ = true;
  mailbox_->post([this, linger_limit] { close_.begin(linger_limit); });
  close_.wait_received(limit);
}

std::size_t Server::finish_close(Clock::time_point deadline) {
  if (outcome_.wait_until(deadline) != std::future_status::ready)
    mailbox_->post([this] { begin_stop({}); });
  return outcome_.get();
}

void Server::count_cut(Connection& connection) {
  if (close_.begun() && std::exchange(connection.owed_response, false)) ++cut_requests_;
}

void Server::notice_hangup(Connection& connection) {
  events_.add(connection.socket, os::Interest::hangup, &connection);
}

void Server::run() {
  const auto is_writing = [](const Connection& one) {
    return one.exchange && one.exchange->is_answered();
  };
  while (!is_stopping() && !close_.done()) run_once();
  while (now_ < stop_by_ && std::ranges::any_of(connections_, is_writing)) run_once();
  // A refusal takes libmicrohttpd a few rounds to write, none of which waits.
  for (int round = 0; round < 4 && has_ready_io(); ++round) MHD_run(daemon_);
  // libmicrohttpd aborts if it is stopped with a suspended connection.
  for (Connection& one : connections_) {
    // There is no exchange until the request line is complete.
    const bool arriving = !one.exchange && !one.credentials && os::client_sent_last(one.socket);
    one.owed_response |= arriving;
    if (!one.cut && (one.exchange || arriving)) count_cut(one);
    cut(one);
  }
  MHD_run(daemon_);
  MHD_stop_daemon(std::exchange(daemon_, nullptr));
  closing_.clear();
  mailbox_->close();
  ended_.set_value(cut_requests_ + close_.end());
}

bool Server::has_ready_io() const {
  MHD_UNSIGNED_LONG_LONG due = 0;
  return MHD_get_timeout(daemon_, &due) == MHD_YES && due == 0;
}

void Server::run_once() {
  const bool quiet = accepting_ && connections_.empty() && closing_.empty();
  int wait_ms = quiet ? -1 : static_cast<int>(kCheckInterval.count());
  if (close_.begun()) wait_ms = static_cast<int>(kCloseCheckInterval.count());
  if (has_ready_io()) wait_ms = 0;
  os::Events<128> ready;
  const int count = events_.wait(ready, wait_ms);
  now_ = Clock::now();
  bool newcomers = false;
  for (int i = 0; i < count; ++i) {
    void* const tag = ready.tag(i);
    if (tag == mailbox_.get()) {
      run_posted();
    } else if (tag == &listener_) {
      newcomers = true;
    } else if (tag == &handshakes_) {
      handshakes_.resume_ready();
    } else if (tag == &closing_) {
      drain_closing();
    } else if (tag != nullptr) {
      cut(*static_cast<Connection*>(tag));
    }
  }
  // Not in the loop: libmicrohttpd may free connections that later events point to.
  if (newcomers && is_listening()) accept_some();
  if (now_ >= next_check_) check_deadlines();
  MHD_run(daemon_);  // last, as nothing else wakes it for the connections that were resumed
  handshakes_.suspend_stalled();
  if (close_.begun()) close_.step();
}

void Server::run_posted() {
  for (Mailbox::Work& posted : mailbox_->take()) std::exchange(posted, {})();
}

// A few at a time, so that a request that has arrived is read before its connection is the oldest.
void Server::accept_some() {
  for (int i = 0; i < 16; ++i) {
    transport::SocketAddress peer;
    const bool full = connections_.size() >= options_.connections + kSpareConnections;
    const int socket = full ? -1
                            : ::accept4(listener_.socket.get(), peer.get(), &peer.size,
                                        SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (socket < 0) {
      // Without room or a free descriptor, the listener would stay readable.
      accepting_ = !full && (errno == EAGAIN || errno == ECONNABORTED);
      if (!accepting_) events_.remove(listener_.socket.get());
      return;
    }
    MHD_add_connection(daemon_, socket, peer.get(), peer.size);
  }
}

bool Server::make_room() {
  if (admitted_ < options_.connections) return true;
  for (Connection& one : connections_) {
    if (now_ - one.idle_since < options_.evict_after) break;
    const Exchange::Stage stage = one.exchange ? one.exchange->stage_ : Exchange::Stage::head;
    // Where connections are not kept, those that are slow to send or read are the idle ones.
    const bool idle =
        options_.keep_alive ? stage == Exchange::Stage::head : stage != Exchange::Stage::working;
    if (one.cut || one.surplus || !idle) continue;
    cut(one);
    return true;
  }
  return false;
}

Connection& Server::on_open(MHD_Connection* handle) {
  const bool fits = make_room();
  Connection& connection = connections_.emplace_back(Connection{
      .handle = handle,
      .socket = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
      .credentials = tls_.credentials(),
      .deadline = now_ + (fits ? options_.request_timeout : kPartingTime),
      .idle_since = now_,
      .surplus = !fits});
  connection.position = std::prev(connections_.end());
  if (fits) ++admitted_;
  if (connection.credentials) {
    const auto* info = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_GNUTLS_SESSION);
    gnutls_credentials_set(static_cast<gnutls_session_t>(info->tls_session), GNUTLS_CRD_CERTIFICATE,
                           connection.credentials.get());
    handshakes_.begin(connection);
  }
  return connection;
}

void Server::on_idle(Connection& connection) {
  if (const auto exchange = std::exchange(connection.exchange, nullptr)) exchange->on_end();
  connection.idle_since = now_;
  connection.deadline = now_ + options_.idle_timeout;
  connections_.splice(connections_.end(), connections_, connection.position);
}

// The socket is still open.
void Server::on_close(Connection& connection) {
  on_idle(connection);
  handshakes_.end(connection);
  const int socket = connection.socket;
  const bool was_cut = connection.cut;
  if (!was_cut && !connection.surplus) --admitted_;
  events_.remove(socket);
  if (!was_cut && connection.owed_response) close_.await_delivery(socket);
  connections_.erase(connection.position);
  if (was_cut || closing_.size() >= kSpareConnections || !discard_input(socket)) return;
  ::shutdown(socket, SHUT_WR);
  closing_.push_back({Descriptor(::fcntl(socket, F_DUPFD_CLOEXEC, 0)), now_ + kPartingTime});
  events_.add(closing_.back().socket.get(), os::Interest::input, &closing_);
}

void Server::cut(Connection& connection) {
  if (std::exchange(connection.cut, true)) return;
  if (!connection.surplus) --admitted_;
  ::shutdown(connection.socket, SHUT_RDWR);
  handshakes_.end(connection);
  if (connection.exchange) connection.exchange->on_end();
}

void Server::drain_closing() {
  closing_.remove_if([this](const Closing& one) {
    if (now_ < one.deadline && discard_input(one.socket.get())) return false;
    events_.remove(one.socket.get());
    return true;
  });
}

void Server::check_deadlines() {
  next_check_ = now_ + kCheckInterval;
  for (Connection& one : connections_) {
    if (now_ >= one.deadline && !(one.exchange && one.exchange->on_deadline())) cut(one);
  }
  drain_closing();
  if (!accepting_ && is_listening())
    accepting_ = events_.add(listener_.socket.get(), os::Interest::input, &listener_);
}

void Server::close_listener() {
  events_.remove(listener_.socket.get());
  listener_.socket = Descriptor();
}

void Server::begin_stop(milliseconds time_to_read) {
  stop_by_ = now_ + time_to_read;
  close_listener();
  for (Connection& one : connections_) {
    if (one.exchange) one.exchange->on_stop();
  }
}

}  // namespace shardbus::http
