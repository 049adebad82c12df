#include "transport/gossip_sockets.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace shardbus::transport {
namespace {

constexpr std::size_t kGossipFrameMax = 1U << 20;

}  // namespace

Result<GossipSockets> GossipSockets::bind(ZmqContext& context, const std::string& endpoint,
                                          Guard* guard) {
  Result<MonitoredSocket> sub = MonitoredSocket::open(context, SocketKind::sub, IoThread::control,
                                                      kGossipFrameMax, SocketEvent::kHandshakes);
  if (!sub) return sub.error();
  Result<Publisher> pub = Publisher::bind(context, endpoint, guard);
  if (!pub) return pub.error();
  sub->socket().set(zmq::sockopt::subscribe, "");
  return GossipSockets(context, std::move(*pub), std::move(*sub));
}

// A SUB socket ignores a second connect to the same address.
void GossipSockets::dial(const std::string& address) {
  const auto [entry, fresh] = dialled_.try_emplace(address, context_->keyring());
  if (fresh) redial(entry->first);
}

void GossipSockets::redial(const std::string& address) {
  try_disconnect(sub_.socket(), address);
  dialled_.at(address).prepare(sub_.socket(), address);
  (void)try_connect(sub_.socket(), address);
}

void GossipSockets::service(Time now) {
  pub_.service();
  std::set<std::string> failed;  // failures that have queued up are all of the same key
  SocketEvent event;
  while (sub_.read(event)) {
    const Result<Endpoint> from = parse_endpoint(event.endpoint);
    const auto found = dialled_.find(from ? from->text() : event.endpoint);
    if (found == dialled_.end() || !context_->keyring().enabled()) continue;
    auto& [address, keys] = *found;
    if (!event.is_failed_handshake()) {
      keys.on_success();
    } else if (failed.insert(address).second) {
      // After the last key, `revive` starts over.
      keys.on_failure(event, now) ? redial(address) : (void)try_disconnect(sub_.socket(), address);
    }
  }
  for (auto& [address, keys] : dialled_) (void)keys.poll(now);  // the data link reports refusals
}

void GossipSockets::close_revoked() {
  pub_.close_revoked();
  for (const auto& [address, keys] : dialled_) {
    if (keys.revoked()) redial(address);
  }
}

void GossipSockets::connect(NodeKey node, const std::string& endpoint) {
  const Result<Endpoint> parsed = parse_endpoint(endpoint);
  if (!parsed || connected_.contains(node)) return;
  Connected peer{AddressPicker(context_->resolver(), *parsed)};
  if (!peer.picker.address().empty()) dial(peer.picker.address());
  connected_.emplace(node, std::move(peer));
}

void GossipSockets::disconnect(NodeKey node) {
  const auto found = connected_.find(node);
  if (found == connected_.end()) return;
  const std::string address = found->second.picker.address();
  connected_.erase(found);
  release(address);
}

// A restarted node may listen on the same address under a new key.
void GossipSockets::release(const std::string& address) {
  const bool used = std::ranges::any_of(
      connected_, [&](const auto& entry) { return entry.second.picker.address() == address; });
  if (!used && dialled_.erase(address) > 0) try_disconnect(sub_.socket(), address);
}

void GossipSockets::heard(NodeKey node, Time now) {
  const auto found = connected_.find(node);
  if (found == connected_.end()) return;
  found->second.alive = now;
  found->second.picker.on_connected();
}

void GossipSockets::excuse_silence(Time now) {
  for (auto& [node, peer] : connected_) peer.alive = now;
}

void GossipSockets::set_topics(std::string_view first_bytes) {
  std::vector<std::string> topics;
  for (const char byte : first_bytes) topics.emplace_back(1, byte);
  if (topics.empty()) topics.emplace_back();
  for (const std::string& topic : topics) sub_.socket().set(zmq::sockopt::subscribe, topic);
  for (const std::string& topic : topics_) sub_.socket().set(zmq::sockopt::unsubscribe, topic);
  topics_ = std::move(topics);
}

void GossipSockets::revive(Time now, Duration silence) {
  for (auto& entry : connected_) {
    const NodeKey node = entry.first;
    auto& peer = entry.second;
    const std::string& address = peer.picker.address();
    if (peer.alive == Time{}) peer.alive = now;
    if (now - peer.alive < silence || address.empty()) continue;
    peer.alive = now;
    // Of two lives of a node at one address the living one keeps the connection.
    const bool lives = std::any_of(connected_.begin(), connected_.end(), [&](const auto& other) {
      return other.first != node && other.second.picker.address() == address &&
             now - other.second.alive < silence;
    });
    if (!lives) redial(address);
  }
}

std::vector<std::string> GossipSockets::follow_names(Time now, Duration silence) {
  std::vector<std::string> troubles;
  for (auto& [node, peer] : connected_) {
    if (now - peer.alive >= silence) peer.picker.on_lost();
    if (peer.picker.next_deadline() > now) continue;
    const std::string address = peer.picker.address();
    const std::string trouble = peer.picker.trouble();
    if (peer.picker.poll(now)) {
      release(address);
      dial(peer.picker.address());
      peer.alive = now;
    }
    if (!peer.picker.trouble().empty() && peer.picker.trouble() != trouble)
      troubles.push_back(peer.picker.trouble());
  }
  return troubles;
}

Time GossipSockets::next_deadline() const {
  Time next = kNever;
  for (const auto& [node, peer] : connected_) next = std::min(next, peer.picker.next_deadline());
  return next;
}

bool GossipSockets::receive(Frame& frame) {
  for (;;) {
    if (!try_receive(sub_.socket(), frame)) return false;
    if (!frame.more()) return true;
    drop_rest(sub_.socket());
  }
}

}  // namespace shardbus::transport
