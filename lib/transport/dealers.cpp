#include "transport/dealers.hpp"

#include <algorithm>
#include <utility>

#include "transport/unix_socket.hpp"

namespace shardbus::transport {
namespace {

constexpr int kEvents =
    SocketEvent::kHandshakes | ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED;
constexpr Duration kBackoffMax = std::chrono::seconds(5);
// ZeroMQ tries again after most losses and says so at once. After a breach of its protocol, such as
// a frame over the limit, it never does and says nothing.
constexpr Duration kSilentLoss = std::chrono::seconds(3);
constexpr std::uint32_t kQuickRounds = 4;  // enough to tell a wrong key
constexpr Duration kRedial = std::chrono::milliseconds(100);

}  // namespace

Dealers::~Dealers() {
  close_all();
}

void Dealers::close_all() {
  for (auto& [peer, dealer] : dealers_) release(dealer);
  dealers_.clear();
}

Status Dealers::open(std::uint64_t peer, const std::string& endpoint) {
  close(peer);
  const Result<Endpoint> parsed = parse_endpoint(endpoint);
  if (!parsed) return parsed.error();
  Result<MonitoredSocket> sockets =
      MonitoredSocket::open(context_, SocketKind::dealer, IoThread::data, frame_limit_, kEvents);
  if (!sockets) return sockets.error();
  Dealer dealer{peer, AddressPicker(context_.resolver(), *parsed), KeySearch(context_.keyring()),
                std::move(*sockets)};
  if (Status connected = connect(dealer); !connected) return connected;
  dealer.descriptor = descriptor_of(dealer.sockets.socket());
  dealer.events_descriptor = descriptor_of(dealer.sockets.events());
  descriptors_.watch(dealer.descriptor);
  descriptors_.watch(dealer.events_descriptor);
  any_touched_ = true;  // both may have something already: descriptors speak only on a change
  dealers_.emplace(peer, std::move(dealer));
  return {};
}

void Dealers::release(Dealer& dealer) {
  descriptors_.unwatch(dealer.descriptor);
  descriptors_.unwatch(dealer.events_descriptor);
  dealer.sockets.close();
}

void Dealers::close(std::uint64_t peer) {
  const auto found = dealers_.find(peer);
  if (found == dealers_.end()) return;
  release(found->second);
  dealers_.erase(found);
}

bool Dealers::send(std::uint64_t peer, std::string_view frame) {
  const auto found = dealers_.find(peer);
  if (found == dealers_.end()) return false;
  found->second.touched = true;
  any_touched_ = true;
  return try_send(found->second.sockets.socket(), frame) == Sent::yes;
}

ReadOutcome Dealers::drain(DealerHandler& handler, const Ready& ready, std::size_t budget) {
  if (ready.descriptors.empty() && !ready.all && !any_touched_) return {};
  any_touched_ = false;
  ReadOutcome all;
  wanted_.clear();
  for (auto& [peer, dealer] : dealers_) {
    dealer.touched = dealer.touched || ready.has(dealer.descriptor);
    dealer.events_touched = dealer.events_touched || ready.has(dealer.events_descriptor);
    if (dealer.touched || dealer.events_touched) wanted_.push_back(peer);
  }
  for (const std::uint64_t peer : wanted_) {  // a handler may close any of them
    auto found = dealers_.find(peer);
    if (found == dealers_.end()) continue;
    if (found->second.touched) {
      const ReadOutcome frames = drain_frames(found->second, handler, budget);
      all.any = all.any || frames.any;
      all.more = all.more || frames.more;
    }
    found = dealers_.find(peer);
    if (found != dealers_.end() && found->second.events_touched) {
      all.any = drain_events(found->second, handler) || all.any;
    }
  }
  return all;
}

ReadOutcome Dealers::drain_frames(Dealer& dealer, DealerHandler& handler, std::size_t budget) {
  const std::uint64_t peer = dealer.peer;
  for (std::size_t i = 0; i < budget; ++i) {
    Frame frame;
    if (!try_receive(dealer.sockets.socket(), frame)) {
      dealer.touched = false;
      return {.any = i > 0};
    }
    if (frame.more()) {
      drop_rest(dealer.sockets.socket());
      continue;
    }
    handler.on_dealer_frame(peer, frame.to_string_view());
    if (!dealers_.contains(peer)) return {.any = true};
  }
  any_touched_ = true;
  return {.any = true, .more = true};
}

// True: there was any.
bool Dealers::drain_events(Dealer& dealer, DealerHandler& handler) {
  const std::uint64_t peer = dealer.peer;
  bool failed = false;
  for (bool any = false;; any = true) {
    SocketEvent event;
    dealer.events_touched = dealer.sockets.read(event);
    if (!dealer.events_touched) {
      if (!std::exchange(dealer.refusal_due, false) || dealer.keys.refusal().empty()) return any;
      handler.on_dealer_refused(peer, std::string(dealer.keys.refusal()));
      return true;
    }
    if (event.kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
      // ZeroMQ's own retry, on a connection that has been given up since.
      if (dealer.way.empty()) continue;
      dealer.keys.on_success();
      const bool by_tcp = dealer.way == dealer.picker.address();
      if (by_tcp && nearest(dealer.way) != dealer.way) {  // a new process at a known address
        connect_again(dealer);
        continue;
      }
      dealer.backoff = std::chrono::milliseconds(200);
      dealer.reconnect = kNever;
      dealer.picker.on_connected();
      handler.on_dealer_connected(peer);
    } else {
      // Failures that have queued up are all of the same key.
      if (event.is_failed_handshake() && std::exchange(failed, true)) continue;
      on_lost(dealer, event);
      handler.on_dealer_disconnected(peer);
    }
    if (!dealers_.contains(peer)) return true;
  }
}

void Dealers::on_lost(Dealer& dealer, const SocketEvent& event) {
  dealer.picker.on_lost();
  if (dealer.way.empty()) return;
  if (event.is_failed_handshake()) {
    if (dealer.keys.on_failure(event, now_)) return connect_again(dealer);
    const bool refused = !dealer.keys.refusal().empty();
    if (refused || context_.keyring().enabled()) {  // ZeroMQ would retry at once, with one key
      try_disconnect(dealer.sockets.socket(), std::exchange(dealer.way, {}));
      dealer.touched = any_touched_ = true;
      dealer.reconnect =
          now_ + (refused || dealer.keys.rounds() > kQuickRounds ? dealer.backoff : kRedial);
      return;
    }
  }
  if (dealer.way != dealer.picker.address()) {
    // The next process there may have no Unix socket: look again soon.
    dealer.reconnect = std::min(dealer.reconnect, now_ + dealer.backoff);
  } else if (event.kind == ZMQ_EVENT_CONNECT_RETRIED) {
    dealer.reconnect = kNever;
  } else if (event.kind == ZMQ_EVENT_DISCONNECTED) {
    dealer.reconnect = std::min(dealer.reconnect, now_ + kSilentLoss);
  } else {
    // A failed handshake leaves the endpoint dead for good; only a new connect revives it.
    dealer.reconnect = now_ + dealer.backoff;
  }
}

void Dealers::close_revoked(DealerHandler& handler) {
  std::vector<std::uint64_t> closed;
  for (auto& [peer, dealer] : dealers_) {
    if (!dealer.keys.revoked()) continue;
    connect_again(dealer);
    closed.push_back(peer);
  }
  for (const std::uint64_t peer : closed) handler.on_dealer_disconnected(peer);
}

bool Dealers::input_left() {
  if (!any_touched_) return false;
  any_touched_ = false;
  for (auto& [peer, dealer] : dealers_) {
    dealer.touched = dealer.touched && has_input(dealer.sockets.socket());
    any_touched_ = any_touched_ || dealer.touched || dealer.events_touched;
  }
  return any_touched_;
}

void Dealers::tick(Time now) {
  now_ = now;
  for (auto& [peer, dealer] : dealers_) {
    if (dealer.keys.poll(now)) dealer.refusal_due = dealer.events_touched = any_touched_ = true;
    if (!dealer.picker.poll(now) && dealer.reconnect > now) continue;
    dealer.reconnect = kNever;
    dealer.backoff = std::min(2 * dealer.backoff, kBackoffMax);
    connect_again(dealer);
  }
}

void Dealers::connect_again(Dealer& dealer) {
  dealer.touched = any_touched_ = true;
  if (!dealer.way.empty()) try_disconnect(dealer.sockets.socket(), dealer.way);
  (void)connect(dealer);
}

// By itself ZeroMQ comes back only to a port: another user may have got the name of a Unix socket.
Status Dealers::connect(Dealer& dealer) {
  const std::string& address = dealer.picker.address();
  if (address.empty()) return {};
  dealer.way = nearest(address);
  dealer.keys.prepare(dealer.sockets.socket(), address);
  set_redial(dealer.sockets.socket(), dealer.way == address);
  return try_connect(dealer.sockets.socket(), dealer.way);
}

Time Dealers::next_deadline() const {
  Time next = kNever;
  for (const auto& [peer, dealer] : dealers_) {
    next = std::min(
        {next, dealer.reconnect, dealer.picker.next_deadline(), dealer.keys.next_deadline()});
  }
  return next;
}

}  // namespace shardbus::transport
