#include "runtime/data/peer_door.hpp"

#include <algorithm>
#include <utility>

#include "shardbus/version.hpp"
#include "wire/error_codec.hpp"
#include "wire/pressure_codec.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint64_t kPeerCreditBytes = std::uint64_t{32} << 20;
// On a slow link the sender's PING waits behind its stream, so credit is its only sign of progress.
constexpr Duration kStreamCreditInterval = std::chrono::milliseconds(100);
constexpr std::uint32_t kPeerRetryMs = 1000;
constexpr Duration kStrangerCounts = std::chrono::seconds(10);

}  // namespace

void PeerDoor::on_frame(std::uint32_t connection, std::string_view frame) {
  if (frame.empty()) return;  // keep-alive
  std::string_view rest = frame;
  wire::Envelope first;
  if (wire::next_envelope(rest, first) != Errc::ok) {
    context_.count(Count::malformed_frames);
    return;
  }
  if (first.kind == wire::Kind::hello) return on_hello(connection, first);
  const auto found = sessions_.find(connection);
  wire::Link link;
  if (first.kind != wire::Kind::link || wire::decode(first, link) != Errc::ok ||
      found == sessions_.end() || found->second.number != link.session) {
    context_.rare.hit_if(link.session != 0, Mark::session_old);
    return no_session(connection);
  }
  Session& session = found->second;
  if (link.sequence != session.expected) {
    // Frames were lost on the way; the sender has to know before anything newer is taken. Replies
    // to our asks may have been among them.
    const NodeKey from = session.node.key;
    context_.rare.hit(Mark::session_gap);
    close(from);
    no_session(connection);
    return topology_.on_peer_session_replaced(from);
  }
  if (std::exchange(session.told, context_.now) != context_.now) {
    context_.listener->on_traffic(session.node.key);
  }
  on_envelopes(connection, session, rest);
}

void PeerDoor::on_envelopes(std::uint32_t connection, Session& session, std::string_view frame) {
  wire::Envelope envelope;
  const std::uint64_t endings = endings_;
  bool streams = false;
  // Only the time that inline handlers take slows such a node.
  if (!session.takes_reports) context_.slice_end = kNever;
  while (!frame.empty()) {
    const Errc outcome = wire::next_envelope(frame, envelope);
    ++session.expected;
    if (outcome == Errc::malformed) {
      context_.count(Count::malformed_frames);
      break;
    }
    if (outcome != Errc::ok) {
      context_.count(Count::unknown_kinds);
      continue;
    }
    if (wire::is_counted(envelope.kind)) (void)session.credit.receive(envelope.raw.size());
    streams = streams || wire::is_stream(envelope.kind) || envelope.kind == wire::Kind::state_part;
    on_envelope(connection, session, envelope);
    // Handling an envelope may end this very session (a death).
    if (endings_ != endings && !sessions_.contains(connection)) return;
  }
  if (!clients_.behind().empty() && session.takes_reports) {
    for (const auto& [number, client] : clients_.behind())
      session.pressed.note(wire::kClientNotice, std::to_string(client->tag), Pressure::high);
    pressed_.insert(connection);
    report(connection, session);
  }
  // On a narrow link the sender's PING waits behind its frames, so it needs another sign of life.
  const Duration interval = streams ? kStreamCreditInterval : context_.config.ping_interval;
  const bool overdue = context_.now - session.credited >= interval;
  if (!overdue && !session.credit.due()) return;
  report(connection, session);  // first, or a long pass would let in one window after another
  tell_credit(connection, session);
}

// What wants an answer needs a way back, also to a node that the membership has not told of yet.
void PeerDoor::on_envelope(std::uint32_t connection, Session& session,
                           const wire::Envelope& envelope) {
  const NodeKey from = session.node.key;
  switch (envelope.kind) {
    case wire::Kind::tell:
      links_.reach(session.node);
      return on_tell(connection, session, envelope.message);
    case wire::Kind::stream_message:
      links_.reach(session.node);
      regions_.on_stream_envelope(from, envelope);
      if (gauge_.any()) on_stream_message(connection, envelope);
      return;
    case wire::Kind::ask:
      links_.reach(session.node);
      // It then goes to its mailbox, even if its entity is idle.
      if (links_.is_behind(from, wire::client_tag(envelope.message.flags))) context_.slice_end = {};
      router_.on_node_message(from, envelope.message);
      return;
    case wire::Kind::reply:
      asks_.answer(envelope.correlation.node, envelope.correlation.slot,
                   {Errc::ok, {}, envelope.reply.payload});
      return;
    case wire::Kind::error:
      asks_.answer(envelope.correlation.node, envelope.correlation.slot,
                   ReplyView::of(wire::decode_error(envelope)));
      return;
    case wire::Kind::ping: {
      std::string frame;
      wire::encode_empty(frame, wire::Kind::pong);
      (void)context_.wire->send_peer(connection, frame);
      return;
    }
    case wire::Kind::done:
    case wire::Kind::goodbye: {
      std::string frame;
      wire::encode_empty(frame, wire::Kind::goodbye);
      (void)context_.wire->send_peer(connection, frame);
      return envelope.kind == wire::Kind::done ? closer_.on_done(from) : closer_.on_goodbye(from);
    }
    default:
      links_.reach(session.node);
      on_node_envelope(from, envelope);
      return;
  }
}

void PeerDoor::on_tell(std::uint32_t connection, const Session& session,
                       const wire::Message& tell) {
  if (!session.takes_reports && gauge_.any() &&
      gauge_.read(tell.type, tell.id, PressureGauge::Source::peer) == Pressure::overflow) {
    return asks_.refuse(tell, Errc::overloaded,
                        "node " + session.node.name + " cannot be slowed; upgrade it");
  }
  router_.on_node_message(session.node.key, tell);
  if (gauge_.any()) note_pressure(connection, tell);
}

// A former owner passes on what its clients still send, and has to slow them.
void PeerDoor::on_stream_message(std::uint32_t connection, const wire::Envelope& envelope) {
  wire::StreamMessage item;
  wire::Envelope inner;
  if (wire::decode(envelope, item) == Errc::ok &&
      wire::next_envelope(item.envelope, inner) == Errc::ok && inner.kind == wire::Kind::tell) {
    note_pressure(connection, inner.message);
  }
}

[[gnu::noinline]] void PeerDoor::note_pressure(std::uint32_t connection,
                                               const wire::Message& tell) {
  const auto found = sessions_.find(connection);
  if (found == sessions_.end() || !found->second.takes_reports) return;
  core::PressedTargets& pressed = found->second.pressed;
  pressed.note(tell.type, tell.id, gauge_.read(tell.type, tell.id, PressureGauge::Source::peer));
  if (pressed.size() > 0) pressed_.insert(connection);
}

// Reports go back like credit. On this node's own link they could wait behind its messages.
void PeerDoor::report(std::uint32_t connection, Session& session) {
  if (!session.pressed.changed()) return;
  std::string frame;
  wire::encode(frame, wire::PressureReport{session.pressed.notices()});
  if (context_.wire->send_peer(connection, frame)) session.pressed.reported();
}

void PeerDoor::review_all() {
  const bool due = pace_.due(context_.now);
  std::size_t readings = 0;
  std::erase_if(pressed_, [&](std::uint32_t connection) {
    const auto found = sessions_.find(connection);
    if (found == sessions_.end()) return true;
    core::PressedTargets& pressed = found->second.pressed;
    if (due) {
      readings += pressed.size();
      pressed.review([this](std::string_view type, std::string_view id, Pressure before) {
        if (type == wire::kClientNotice) {
          const auto named = [id](const auto& one) {
            return std::to_string(one.second->tag) == id;
          };
          return std::ranges::any_of(clients_.behind(), named) ? before : Pressure::none;
        }
        return gauge_.read(type, id, PressureGauge::Source::peer, before);
      });
    }
    report(connection, found->second);
    return pressed.size() == 0 && !pressed.changed();
  });
  if (due) pace_.done(context_.now, readings);
}

void PeerDoor::on_node_envelope(NodeKey from, const wire::Envelope& envelope) {
  if (envelope.kind == wire::Kind::drain) return closer_.on_drain(from);
  if (envelope.kind == wire::Kind::fin) return closer_.on_fin(from);
  if (envelope.kind == wire::Kind::work_probe || envelope.kind == wire::Kind::work_report)
    return probes_.on_envelope(from, envelope);
  if (wire::is_stream(envelope.kind)) return regions_.on_stream_envelope(from, envelope);
  if (envelope.kind == wire::Kind::state_part || envelope.kind == wire::Kind::state_ack) {
    return regions_.on_transfer_envelope(from, envelope);
  }
  if (wire::is_control(envelope.kind)) {
    ControlMessage message;
    if (wire::decode(envelope, message) != Errc::ok) {
      context_.count(Count::malformed_frames);
      return;
    }
    // Commands for our regions too: the control loop judges the right of whoever commands.
    return context_.listener->on_control(from, std::move(message));
  }
  if (envelope.kind == wire::Kind::fence) {
    wire::Fence fence;
    if (wire::decode(envelope, fence) == Errc::ok) return regions_.on_fence(from, fence);
  } else if (envelope.kind == wire::Kind::fence_ok || envelope.kind == wire::Kind::path_lost) {
    wire::FenceOk answer;
    if (wire::decode(envelope, answer) == Errc::ok) return router_.on_fence_ok(answer);
  } else if (envelope.kind == wire::Kind::moved) {
    wire::Moved moved;
    if (wire::decode(envelope, moved) == Errc::ok) return router_.on_moved(moved);
  } else if (envelope.kind == wire::Kind::attached) {
    wire::Attached attached;
    if (wire::decode(envelope, attached) == Errc::ok)
      return context_.worker_returns.on_attached(attached.session);
  } else {
    context_.count(Count::unknown_kinds);
    return;
  }
  context_.count(Count::malformed_frames);
}

void PeerDoor::tell_credit(std::uint32_t connection, Session& session) {
  session.credit.renew();
  session.credited = context_.now;
  std::string frame;
  wire::encode(frame, wire::Credit{session.credit.told_envelopes(), session.credit.told_bytes()});
  (void)context_.wire->send_peer(connection, frame);
}

void PeerDoor::no_session(std::uint32_t connection) {
  context_.count(Count::no_session);
  std::string frame;
  wire::encode_no_session(frame, static_cast<std::uint16_t>(Errc::no_session), "greet first");
  (void)context_.wire->send_peer(connection, frame);
}

void PeerDoor::refuse(std::uint32_t connection, Errc code, std::string text,
                      std::uint32_t retry_ms) {
  context_.count(Count::rejected);
  std::string frame;
  wire::encode(frame, wire::Reject{static_cast<std::uint16_t>(code), std::move(text), retry_ms});
  (void)context_.wire->send_peer(connection, frame);
}

void PeerDoor::on_hello(std::uint32_t connection, const wire::Envelope& envelope) {
  wire::Hello hello;
  if (wire::decode(envelope, hello) != Errc::ok || hello.role != wire::Role::node) {
    context_.count(Count::malformed_frames);
    return refuse(connection, Errc::malformed,
                  "this is the port for other nodes; clients and workers use the listen address",
                  0);
  }
  if (hello.major != kProtocolMajor) {
    return refuse(connection, Errc::version_mismatch,
                  "this node speaks protocol " + std::to_string(kProtocolMajor) + ", HELLO says " +
                      std::to_string(hello.major),
                  kPeerRetryMs);
  }
  if (hello.cluster != context_.config.cluster) {
    return refuse(connection, Errc::cluster_mismatch,
                  "this node is of cluster \"" + context_.config.cluster + "\", HELLO says \"" +
                      hello.cluster + "\"",
                  kPeerRetryMs);
  }
  if (hello.to != kNoNode && hello.to != context_.self()) {
    // The greeter's session with this incarnation must not end for it.
    context_.rare.hit(Mark::session_wrong_node);
    return refuse(connection, Errc::no_such_node, "another incarnation has this address now",
                  kPeerRetryMs);
  }
  if (std::string text = objection(hello.node); !text.empty()) {
    context_.rare.hit(Mark::session_over);
    if (links_.gone().contains(hello.node.key)) context_.listener->on_traffic(hello.node.key);
    return refuse(connection, Errc::stale_incarnation, std::move(text), kPeerRetryMs);
  }
  if (!make_room(hello.node.key)) {
    return refuse(connection, Errc::busy,
                  "this node has " + std::to_string(kSessionsMax) + " sessions with other nodes",
                  kPeerRetryMs);
  }
  open(connection, hello);
}

std::string PeerDoor::objection(const NodeInfo& node) const {
  if (links_.gone().contains(node.key)) {
    return "this incarnation of " + node.name + " is not in the cluster any more";
  }
  const NodeInfo* known = links_.info(links_.find_by_name(node.name));
  bool newer = known != nullptr && known->incarnation > node.incarnation;
  // Only another member proves a member to be over: a stranger may have taken its name.
  const bool member = links_.stays(node.key);
  for (const auto& [key, connection] : connections_) {
    const Session& session = sessions_.at(connection);
    // Anybody may claim an incarnation: of a stranger's it counts while it speaks.
    const bool speaks = context_.now - session.told < kStrangerCounts;
    const bool counts = member ? links_.stays(key) : speaks || links_.knows(key);
    if (!counts) continue;
    const NodeInfo& other = session.node;
    newer = newer || (other.name == node.name && other.incarnation > node.incarnation);
  }
  return newer ? "a newer incarnation of " + node.name + " is known" : std::string();
}

// Sessions of nodes that are no members (any more) have no end of their own: they make room.
bool PeerDoor::make_room(NodeKey node) {
  if (connections_.contains(node) || connections_.size() < kSessionsMax) return true;
  const auto stranger =
      std::find_if(connections_.begin(), connections_.end(),
                   [this](const auto& entry) { return !links_.knows(entry.first); });
  if (stranger == connections_.end()) return false;
  end(stranger->second);
  connections_.erase(stranger);
  return true;
}

void PeerDoor::open(std::uint32_t connection, const wire::Hello& hello) {
  const NodeInfo& node = hello.node;
  const auto before = sessions_.find(connection);
  if (before != sessions_.end() && before->second.node.key != node.key) {
    close(before->second.node.key);
  } else if (before != sessions_.end() && before->second.expected == 1) {
    // Repeated while the WELCOME was on its way: with another session that one would be stale.
    return welcome(connection, before->second);
  }
  const auto older = connections_.find(node.key);
  if (older != connections_.end()) {
    if (older->second != connection) end(older->second);
    // Replies that the older session carried may be lost.
    context_.rare.hit(Mark::session_replaced);
    topology_.on_peer_session_replaced(node.key);
  }
  connections_[node.key] = connection;
  Session& session = sessions_[connection];
  session = {node, context_.random_number(), 1,
             core::CreditGrant(context_.config.peer_credit, kPeerCreditBytes)};
  session.told = session.credited = context_.now;
  session.takes_reports = hello.pressure;
  session.close = hello.close;
  welcome(connection, session);
  context_.listener->on_traffic(node.key);
}

void PeerDoor::welcome(std::uint32_t connection, const Session& session) {
  wire::Welcome answer;
  answer.session = session.number;
  answer.lifecycle = answer.transfer = true;
  answer.pressure = session.takes_reports;
  answer.close = session.close;
  if (session.close) answer.durable_types = context_.durable_types.names();
  answer.node = context_.config.self;
  answer.cluster = context_.config.cluster;
  answer.cluster_id = context_.cluster_id;
  answer.credit = {session.credit.told_envelopes(), session.credit.told_bytes()};
  answer.limits = {wire::kFrameBytesMax, wire::kBatchMax, wire::kEntityIdBytesMax,
                   wire::kPayloadBytesMax};
  answer.ping_ms = static_cast<std::uint32_t>(
      std::chrono::duration_cast<milliseconds>(context_.config.ping_interval).count());
  std::string frame;
  wire::encode(frame, answer);
  (void)context_.wire->send_peer(connection, frame);
}

void PeerDoor::close(NodeKey node) {
  const auto found = connections_.find(node);
  if (found == connections_.end()) return;
  end(found->second);
  connections_.erase(found);
}

void PeerDoor::end(std::uint32_t connection) {
  sessions_.erase(connection);
  ++endings_;
}

}  // namespace shardbus::runtime
