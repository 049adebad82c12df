#include "sim/client.hpp"

#include "sim/frame_text.hpp"

namespace shardbus::sim {

SimClient::SimClient(PeerContext context, NodeKey key, bool smart)
    : context_(std::move(context)), key_(key), smart_(smart), plane_(settings(), *this) {
  now = [this] { return context_.events.now(); };
  grace = milliseconds(100);  // a client waits this long for the node's more precise error
  pass([this] {
    for (const std::string& address : settings().addresses) plane_.sessions().open(address);
  });
}

client::PlaneSettings SimClient::settings() const {
  client::PlaneSettings settings;
  for (int i = 0; i < context_.machines; ++i) settings.addresses.push_back(front_address(i));
  settings.smart = smart_;
  settings.seed = context_.seed;
  return settings;
}

void SimClient::pass(const std::function<void()>& what) {
  plane_.begin(now());
  what();
  plane_.end();
  connected_ = connected_ || plane_.usable();
  context_.ledger.check_due(now(), key_);
  const Time when = plane_.next_deadline();
  if (when >= wake_at_) return;
  wake_at_ = when;
  context_.events.at(when, [this, when] {
    if (wake_at_ != when) return;
    wake_at_ = kNever;
    pass([] {});
  });
}

void SimClient::reset_connections() {
  for (const auto& [peer, socket] : sockets_) context_.front.reset(socket);
}

// Order is promised within a session. What a node accepted in an earlier one may be overtaken.
void SimClient::end_ordering(Socket socket) {
  for (const Ticket& ticket : sent_[socket]) context_.ledger.session_ended(ticket);
  sent_.erase(socket);
}

void SimClient::open(std::uint64_t peer, const std::string& address) {
  const Socket socket = context_.front.open(*this, context_.position, machine_at(address));
  sockets_[peer] = socket;
  peers_[socket] = peer;
}

void SimClient::close(std::uint64_t peer) {
  const Socket socket = sockets_.at(peer);
  end_ordering(socket);
  context_.front.close(socket);
  sockets_.erase(peer);
  peers_.erase(socket);
}

bool SimClient::send(std::uint64_t peer, std::string_view frame) {
  const Socket socket = sockets_.at(peer);
  if (!context_.front.send(socket, frame)) return false;
  for (const Ticket& ticket : tickets_in(frame)) {
    context_.ledger.count(smart_ ? "smart_client_messages" : "simple_client_messages");
    sent_[socket].push_back(ticket);
  }
  return true;
}

void SimClient::log(LogLevel, std::string_view event, std::string text) {
  if (context_.trace) context_.trace(std::string(event) + " " + text);
}

void SimClient::on_connected(Socket socket) {
  pass([&] { plane_.sessions().on_connected(peers_.at(socket)); });
}

void SimClient::on_disconnected(Socket socket) {
  end_ordering(socket);
  pass([&] { plane_.sessions().on_disconnected(peers_.at(socket)); });
}

void SimClient::on_frame(Socket socket, std::string_view frame) {
  const std::uint64_t peer = peers_.at(socket);
  if (context_.trace) context_.trace("frame on " + std::to_string(peer) + ": " + frame_text(frame));
  std::string_view rest = frame;
  wire::Envelope one;
  while (!rest.empty() && wire::next_envelope(rest, one) == Errc::ok) {
    if (one.kind == wire::Kind::no_session) end_ordering(socket);
    if (one.kind != wire::Kind::fin_ack) continue;
    sent_.erase(socket);  // their order must hold beyond the session
    context_.ledger.count("client_switches");
  }
  pass([&] { plane_.sessions().on_frame(peer, frame); });
}

}  // namespace shardbus::sim
