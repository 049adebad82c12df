#include "transport/gossip_sockets.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::transport {
namespace {

constexpr std::size_t kGossipFrameMax = 1U << 20;

}  // namespace

Result<GossipSockets> GossipSockets::bind(ZmqContext& context, const std::string& endpoint) {
  Result<Socket> pub = open_socket(context, SocketKind::pub, IoThread::control, kGossipFrameMax);
  if (!pub) return pub.error();
  Result<Socket> sub = open_socket(context, SocketKind::sub, IoThread::control, kGossipFrameMax);
  if (!sub) return sub.error();
  const Status bound = try_bind(*pub, endpoint);
  if (!bound) return bound;
  GossipSockets sockets;
  sockets.resolver_ = &context.resolver();
  sockets.pub_ = std::move(*pub);
  sockets.sub_ = std::move(*sub);
  sockets.sub_.set(zmq::sockopt::subscribe, "");
  sockets.endpoint_ = sockets.pub_.get(zmq::sockopt::last_endpoint);
  return sockets;
}

void GossipSockets::connect(NodeKey node, const std::string& endpoint) {
  const Result<Endpoint> parsed = parse_endpoint(endpoint);
  if (!parsed || connected_.contains(node)) return;
  Connected peer{AddressPicker(*resolver_, *parsed)};
  if (!peer.picker.address().empty()) (void)try_connect(sub_, peer.picker.address());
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
  if (!used && !address.empty()) try_disconnect(sub_, address);
}

void GossipSockets::heard(NodeKey node, Time now) {
  const auto found = connected_.find(node);
  if (found == connected_.end()) return;
  found->second.alive = now;
  found->second.picker.on_connected();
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
    if (lives) continue;
    try_disconnect(sub_, address);
    (void)try_connect(sub_, address);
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
      (void)try_connect(sub_, peer.picker.address());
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
    if (!try_receive(sub_, frame)) return false;
    if (!frame.more()) return true;
    drop_rest(sub_);
  }
}

}  // namespace shardbus::transport
