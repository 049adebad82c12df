#include "transport/guard.hpp"

#include <poll.h>
#include <algorithm>
#include <utility>
#include <vector>

#include "transport/curve.hpp"
#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::transport {
namespace {

// Also the listeners' ZAP domains.
constexpr std::array<std::string_view, 5> kPortNames{"front", "peer", "gossip", "pull", "pub"};
constexpr std::size_t kGuardFrameMax = 4096;
constexpr int kListenerEvents =
    ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL;

std::size_t index_of(Port port) {
  return static_cast<std::size_t>(port);
}

// A request (ZeroMQ RFC 27) as a REP socket delivers it.
enum ZapField : std::uint8_t { version, id, domain, address, identity, mechanism, key, fields };

std::vector<std::string> receive_all(Socket& socket) {
  std::vector<std::string> frames;
  Frame frame;
  while ((frames.empty() || frame.more()) && try_receive(socket, frame))
    frames.push_back(frame.to_string());
  return frames;
}

std::string_view name_of_failure(std::uint32_t code) {
  if (code == ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH) return "no_key";
  return code == ZMQ_PROTOCOL_ERROR_ZMTP_CRYPTOGRAPHIC ? "wrong_server_key" : "bad_handshake";
}

}  // namespace

Result<std::unique_ptr<Guard>> Guard::open(ZmqContext& context, std::uint32_t max_handshakes,
                                           LogSink log) {
  std::unique_ptr<Guard> guard(new Guard(context, max_handshakes, std::move(log)));
  Result<Socket> requests =
      open_socket(context, SocketKind::rep, IoThread::control, kGuardFrameMax);
  if (!requests) return requests.error();
  guard->requests_ = std::move(*requests);
  if (Status bound = try_bind(guard->requests_, "inproc://zeromq.zap.01"); !bound) return bound;
  return guard;
}

Guard::Guard(ZmqContext& context, std::uint32_t max_handshakes, LogSink log)
    : context_(context),
      keyring_(context.keyring()),
      max_handshakes_(max_handshakes),
      log_(std::move(log)) {}

Guard::~Guard() {
  stopping_ = true;
  wakeup_.signal();
  if (thread_.joinable()) thread_.join();
}

Result<Monitor> Guard::protect(Socket& listener, Port port) {
  Result<Socket> events =
      open_socket(context_, SocketKind::pair, IoThread::control, kGuardFrameMax);
  if (!events) return events.error();
  listeners_[index_of(port)].events = std::move(*events);
  if (keyed()) set_curve_server(listener, keyring_.own(), std::string(kPortNames[index_of(port)]));
  Monitor monitor = start_monitor(listener, listeners_[index_of(port)].events, kListenerEvents);
  if (monitor == nullptr) return Status(Errc::exhausted, "cannot open a socket's monitor");
  return monitor;
}

void Guard::listening(Port port, std::string endpoint) {
  listeners_[index_of(port)].endpoint = std::move(endpoint);
}

void Guard::start() {
  thread_ = start_thread("sb-guard", [this] { loop(); });
}

bool Guard::admits(Port port, std::string_view key) const {
  if (!keyed() || keyring_.is_node(key)) return true;
  if (port == Port::pub) return keyring_.is_subscriber(key);
  return (port == Port::front || port == Port::pull) && keyring_.is_client(key);
}

void Guard::note_alias(std::string alias, std::string address) {
  constexpr std::size_t kAliasesMax = 1024;
  const std::lock_guard lock(mutex_);
  aliases_.emplace_front(std::move(alias), std::move(address));
  if (aliases_.size() > kAliasesMax) aliases_.pop_back();
}

void Guard::on_first_message(const Accepted& connection, std::string_view key) {
  const std::lock_guard lock(mutex_);
  newcomers_.on_first_message(connection);
  const auto found = silent_.find(key);
  if (found != silent_.end() && --found->second == 0) silent_.erase(found);
}

void Guard::close_revoked() {
  const std::lock_guard lock(mutex_);
  const auto revoked = [this](const auto& entry) {
    return !admits(subscribers_.contains(entry.first) ? Port::pub : Port::front, entry.first);
  };
  const bool any = std::erase_if(silent_, revoked) > 0;
  std::erase_if(subscribers_, [this](const auto& key) { return !admits(Port::pub, key); });
  newcomers_.cut_admitted([this](const std::string& key) { return !admits(Port::pull, key); });
  if (!any) return;
  while (newcomers_.size() > 0) newcomers_.cut_oldest();
}

Guard::Counters Guard::counters() const {
  const std::lock_guard lock(mutex_);
  return {counters_.auth_failures, counters_.handshakes_closed, newcomers_.size(), max_handshakes_};
}

// --- the guard's thread ---

void Guard::loop() {
  constexpr int kLongestWaitMs = 1000;
  std::vector<pollfd> items{{wakeup_.descriptor(), POLLIN, 0},
                            {descriptor_of(requests_), POLLIN, 0}};
  for (const Listener& listener : listeners_)
    items.push_back({descriptor_of(listener.events), POLLIN, 0});
  while (!stopping_.load()) {
    const bool events = read_events();
    if (!answer_request() && !events) poll(items.data(), items.size(), kLongestWaitMs);
  }
}

// False: there was none. A flood of connections must leave turns for the requests.
bool Guard::read_events() {
  constexpr int kEventsAtOnce = 4096;  // more than a monitor can queue
  bool any = false;
  SocketEvent event;
  for (const Port port : {Port::front, Port::peer, Port::gossip, Port::pull, Port::pub}) {
    if (!listeners_[index_of(port)].events) continue;
    for (int i = 0; i < kEventsAtOnce && read_event(listeners_[index_of(port)].events, event);
         ++i) {
      on_event(port, event);
      any = true;
    }
  }
  return any;
}

void Guard::on_event(Port port, const SocketEvent& event) {
  Listener& listener = listeners_[index_of(port)];
  const int descriptor = static_cast<int>(event.value);
  if (event.kind == ZMQ_EVENT_ACCEPTED) return on_accepted(port, descriptor);
  if (event.kind != ZMQ_EVENT_DISCONNECTED) {
    if (keyed()) listener.failure = name_of_failure(event.value);
    return;
  }
  std::unique_lock lock(mutex_);
  const std::string peer = newcomers_.on_closed(port, descriptor);
  lock.unlock();
  if (!listener.failure.empty()) report(port, peer, std::exchange(listener.failure, {}));
}

// The oldest goes, so that connections which stall cannot keep others out.
void Guard::on_accepted(Port port, int descriptor) {
  if (port == Port::pull && !keyed()) return;  // see approve
  const Accepted connection = Accepted::at(descriptor, listeners_[index_of(port)].endpoint);
  {
    const std::lock_guard lock(mutex_);
    newcomers_.on_accepted(port, connection);
    if (max_handshakes_ == 0 || newcomers_.size() <= max_handshakes_) return;
    newcomers_.cut_oldest();
    ++counters_.handshakes_closed;
  }
  if (!is_news("limit")) return;
  log_(LogLevel::warn, "limits.handshakes",
       "more than " + std::to_string(max_handshakes_) +
           " connections have sent nothing yet, so the oldest are closed; raise max_handshakes if "
           "they are your clients");
}

// False: there was no request. Whatever is not understood is refused.
bool Guard::answer_request() {
  std::vector<std::string> request = receive_all(requests_);
  if (request.empty()) return false;
  (void)read_events();  // its connection must be among the newcomers for close_revoked
  const bool complete = request.size() == ZapField::fields;
  request.resize(ZapField::fields);
  const std::string client = key_text(request[ZapField::key]);
  const auto* const name = std::ranges::find(kPortNames, request[ZapField::domain]);
  const bool admitted =
      complete && keyed() && request[ZapField::mechanism] == "CURVE" && name != kPortNames.end() &&
      approve(static_cast<Port>(name - kPortNames.begin()), client, request[ZapField::address]);
  const std::array<std::string_view, 6> reply{"1.0",
                                              request[ZapField::id],
                                              admitted ? "200" : "400",
                                              "",
                                              admitted ? std::string_view(client) : "",
                                              ""};
  for (const std::string_view& frame : reply)
    (void)try_send(requests_, frame, &frame != &reply.back());
  return true;
}

bool Guard::approve(Port port, const std::string& key, const std::string& address) {
  {
    const std::lock_guard lock(mutex_);  // so that close_revoked sees it, or it sees the new keys
    if (admits(port, key)) {
      // A PUSH socket cannot repeat what a cut loses, and its first messages may wait to be read.
      // That port bounds its connections itself.
      if (port == Port::pull) {
        newcomers_.on_admitted(port, address, key);
        return true;
      }
      if (port == Port::pub) subscribers_.insert(key);
      return ++silent_[key] > 0;
    }
  }
  const char* const lacks = port == Port::pub ? "may_not_follow" : "not_a_node_key";
  report(port, address.empty() || address.starts_with("localhost:") ? "unix" : address,
         keyring_.is_client(key) ? lacks : "unknown_key", key);
  return false;
}

void Guard::report(Port port, std::string address, std::string_view reason,
                   const std::string& key) {
  {
    const std::lock_guard lock(mutex_);
    ++counters_.auth_failures;
    if (port == Port::pull) {
      const auto known = std::ranges::find(
          aliases_, address, [](auto& one) -> auto& { return one.first; });
      address = known == aliases_.end() ? "unknown" : known->second;
    }
  }
  const std::string text = "port=" + std::string(kPortNames[index_of(port)]) +
                           " address=" + address + " reason=" + std::string(reason) +
                           (key.empty() ? "" : " key=" + key);
  if (is_news(text)) log_(LogLevel::warn, "security.refused", text);
}

// Refused peers retry, and anybody can connect: each line appears once in a while, and only so many
// different ones.
bool Guard::is_news(const std::string& what) {
  constexpr Duration kRepeat = std::chrono::seconds(10);
  constexpr std::size_t kLinesMax = 64;
  const Time time = now();
  std::erase_if(reported_, [&](const auto& entry) { return time - entry.second >= kRepeat; });
  return reported_.size() < kLinesMax && reported_.emplace(what, time).second;
}

}  // namespace shardbus::transport
