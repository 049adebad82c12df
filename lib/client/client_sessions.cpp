#include "client/client_sessions.hpp"

#include <algorithm>
#include <utility>

#include "base/model/keys.hpp"
#include "wire/time_left.hpp"

namespace shardbus::client {
namespace {

// A failed connection may only be trying the wrong one of several server keys.
constexpr Duration kKeySearch = std::chrono::seconds(1);
constexpr Duration kDoubt = std::chrono::milliseconds(500);
// Tells are confirmed soon, so that a broken connection leaves few of them in doubt.
constexpr Duration kConfirm = std::chrono::milliseconds(50);

}  // namespace

void ClientSessions::open(const std::string& address) {
  for (const auto& [peer, session] : sessions_) {
    if (session.address == address && !session.close.begun()) return;
  }
  const std::uint64_t peer = ++peers_;
  Session& session = sessions_[peer];
  session.peer = peer;
  session.address = address;
  session.heard = session.down_since = now_;
  port_.open(peer, address);
}

void ClientSessions::keep_only(const std::vector<std::string>& addresses) {
  std::vector<std::uint64_t> unwanted;
  for (const auto& [peer, session] : sessions_) {
    const bool wanted =
        std::find(addresses.begin(), addresses.end(), session.address) != addresses.end();
    // One that still works may carry answers.
    if (!wanted && !session.ready()) unwanted.push_back(peer);
  }
  for (const std::uint64_t peer : unwanted) {
    port_.close(peer);
    sessions_.erase(peer);
    ++closed_;
  }
}

void ClientSessions::doubt_all_but(const std::vector<NodeInfo>& members) {
  KeySet keys;
  for (const NodeInfo& node : members) insert(keys, node.key);
  for (auto& [peer, session] : sessions_) {
    if (contains(keys, session.node) || !session.ready() || session.doubted > session.heard ||
        session.close.begun())
      continue;
    session.doubted = now_;
    ping(session);
  }
}

Time ClientSessions::Session::gone_at() const {
  const Time silent = silent_at(ping);
  return doubted > heard ? std::min(silent, doubted + kDoubt) : silent;
}

NodeKey ClientSessions::any() const {
  NodeKey best;
  std::uint64_t order = UINT64_MAX;
  for (const auto& [node, session] : by_node_) {
    if (session->leaving || session->close.released() || session->order >= order) continue;
    order = session->order;
    best = session->close.begun() ? kNoNode : node;
  }
  return best;
}

bool ClientSessions::any_closing() const {
  return std::ranges::any_of(by_node_, [](const auto& one) { return one.second->close.begun(); });
}

ClientSessions::Session* ClientSessions::find(std::uint64_t peer) {
  const auto found = sessions_.find(peer);
  return found == sessions_.end() ? nullptr : &found->second;
}

Errc ClientSessions::commit(Session& session, std::size_t before, wire::Kind kind) {
  const std::size_t bytes = session.batch.size() - before;
  if (bytes > session.frame_bytes || !session.waiting.empty() ||
      (wire::is_counted(kind) && !session.credit.covers(bytes))) [[unlikely]]
    return put_aside(session, before, kind);
  take(session, before, kind);
  return Errc::ok;
}

[[gnu::noinline]] Errc ClientSessions::put_aside(Session& session, std::size_t before,
                                                 wire::Kind kind) {
  const std::size_t bytes = session.batch.size() - before;
  Errc outcome = Errc::ok;
  if (bytes > session.frame_bytes) {
    outcome = Errc::too_large;
  } else if (is_full(session, bytes) && !accepted_) {
    outcome = Errc::overloaded;
  } else {
    session.waiting.push_back(
        {session.batch.substr(before), kind, ByteLease(session.waiting_bytes, bytes), recent_});
  }
  session.batch.resize(before);
  return outcome;
}

bool ClientSessions::full() const {
  return std::ranges::any_of(sessions_,
                             [this](const auto& entry) { return is_full(entry.second); });
}

ClientSessions::Position ClientSessions::position() const {
  Position all;
  for (const auto& [peer, session] : sessions_) all[peer] = session.receipts.accepted().messages;
  return all;
}

bool ClientSessions::confirm(const Position& position) {
  bool all = true;
  for (const auto& [peer, messages] : position) {
    Session* const session = find(peer);
    if (session == nullptr) continue;
    // Some may have been taken back since.
    const std::uint64_t wanted = std::min(messages, session->receipts.accepted().messages);
    if (session->receipts.confirmed().messages >= wanted) continue;
    all = false;
    if (session->receipts.ping_helps()) ping(*session);
  }
  return all;
}

std::uint64_t ClientSessions::pending_tells() const {
  std::uint64_t tells = 0;
  for (const auto& [peer, session] : sessions_) tells += session.receipts.pending_tells();
  return tells;
}

std::uint64_t ClientSessions::confirmed_tells() const {
  std::uint64_t tells = 0;
  for (const auto& [peer, session] : sessions_) tells += session.receipts.confirmed().tells;
  return tells;
}

bool ClientSessions::tells_lack_credit() const {
  return std::ranges::any_of(by_node_, [](const auto& entry) {
    return !entry.second->waiting.empty() && entry.second->receipts.pending_tells() > 0;
  });
}

// Takes the envelope that starts at `before` into the batch. A longer frame than the node takes
// would close the connection, so what was there before goes first where both do not fit.
void ClientSessions::take(Session& session, std::size_t before, wire::Kind kind) {
  if (wire::is_counted(kind)) {
    session.credit.use(session.batch.size() - before);
    session.receipts.on_sent(kind == wire::Kind::tell);
  }
  if (session.batch.size() > session.frame_bytes) [[unlikely]]
    flush_up_to(session, before);
  ++session.batch_count;
  session.asked += kind == wire::Kind::ask ? 1 : 0;
  if (session.batch.size() >= wire::kFlushBytes || session.batch_count >= session.batch_max) {
    flush(session);
  }
}

[[gnu::noinline]] void ClientSessions::flush_up_to(Session& session, std::size_t end) {
  std::string rest = session.batch.substr(end);
  session.batch.resize(end);
  flush(session);
  session.batch = std::move(rest);
}

[[gnu::noinline]] void ClientSessions::flush(Session& session) {
  hold_.on_sent(now_, std::exchange(session.asked, 0));
  session.flush(now_, [&](std::string_view frame) { return port_.send(session.peer, frame); });
}

void ClientSessions::flush() {
  std::uint64_t envelopes = 0;
  std::size_t largest = 0;
  bool blocked = false;
  for (const auto& [node, session] : by_node_) {
    envelopes += session->batch_count;
    largest = std::max(largest, session->batch.size());
    blocked |= !session->blocked.empty();
  }
  if (hold_.holds(now_, envelopes, largest) || (envelopes == 0 && !blocked)) return;
  for (auto& [node, session] : by_node_) {
    if (session->batch_count > 0 || !session->blocked.empty()) flush(*session);
  }
}

void ClientSessions::withdraw(NodeKey node, const wire::Withdraw& ask) {
  Session* const session = find_ready(node);
  if (session == nullptr) return;
  if (!session->waiting.empty()) session->withdrawn.emplace(ask.correlation.opaque);
  if (!session->calls) return;
  const std::size_t before = session->batch.size();
  wire::encode(session->batch, ask);
  take(*session, before, wire::Kind::withdraw);
  hurry();
}

void ClientSessions::pump(Session& session) {
  if (!session.withdrawn.empty()) {
    for (Waiting& one : std::exchange(session.waiting, {})) {
      const bool dropped =
          session.withdrawn.contains(wire::own_envelope(one.envelope).correlation.opaque);
      dropped ? session.receipts.on_taken_back(false) : session.waiting.push_back(std::move(one));
    }
    session.withdrawn.clear();
  }
  while (!session.waiting.empty()) {
    Waiting& next = session.waiting.front();
    if (wire::is_counted(next.kind) && !session.credit.covers(next.envelope.size())) return;
    if (wire::deduct_wait(next.envelope, recent_ - next.queued)) {
      const std::size_t before = session.batch.size();
      session.batch.append(next.envelope);
      take(session, before, next.kind);
    } else {
      session.receipts.on_sent(false);  // it keeps its number, which a flush may be waiting for
    }
    session.waiting.pop_front();
    hurry();
  }
}

void ClientSessions::greet(Session& session) {
  if (session.close.begun()) return;  // another session has taken its place
  session.on_hello_sent(now_);
  wire::Hello hello;
  hello.cluster = settings_.cluster;
  hello.role = wire::Role::client;
  hello.sender = settings_.sender;
  hello.max_batch = wire::kBatchMax;
  hello.lifecycle = hello.calls = hello.close = true;
  const auto reached = static_cast<std::size_t>(
      std::ranges::count_if(by_node_, [](const auto& one) { return !one.second->close.begun(); }));
  hello.addresses = static_cast<std::uint32_t>(std::max(settings_.addresses, reached + 1));
  hello.wants_table = hello.maps = settings_.wants_table;
  std::string frame;
  wire::encode(frame, hello);
  (void)port_.send(session.peer, frame);
}

void ClientSessions::ping(Session& session) {
  std::string frame;
  wire::encode_empty(frame, wire::Kind::ping);
  flush(session);
  if (port_.send(session.peer, frame)) session.receipts.on_ping(session.blocked.empty());
  session.sent = session.pinged = now_;
}

Time ClientSessions::Session::next_ping() const {
  const Time idle = ping_at(ping);
  if (!receipts.ping_helps_tells()) return idle;
  return std::min(idle, leaving ? pinged : pinged + kConfirm);
}

// Takes out the envelopes that the socket has not taken, in order, and gives up on the others.
std::vector<std::string> ClientSessions::take_unsent(Session& session) {
  std::vector<std::string> unsent;
  std::uint64_t kept = 0;  // tells
  session.asked = 0;
  for (const std::string& frame : session.take_frames()) {
    std::string_view rest = frame;
    wire::Envelope envelope;
    while (!rest.empty()) {
      const std::string_view before = rest;
      if (wire::next_envelope(rest, envelope) == Errc::malformed) break;
      kept += envelope.kind == wire::Kind::tell ? 1 : 0;
      unsent.emplace_back(before.substr(0, before.size() - rest.size()));
    }
  }
  for (Waiting& waiting : std::exchange(session.waiting, {})) {
    kept += waiting.kind == wire::Kind::tell ? 1 : 0;
    unsent.push_back(std::move(waiting.envelope));
  }
  const std::uint64_t in_doubt = session.receipts.reset() - kept;
  if (in_doubt > 0) events_.on_tells_unconfirmed(in_doubt);
  return unsent;
}

void ClientSessions::break_session(Session& session) {
  const NodeKey node = session.node;
  const bool was_ready = session.ready();
  if (!session.down()) session.down_since = now_;
  session.on_broken();
  const std::vector<std::string> unsent = take_unsent(session);
  const auto found = by_node_.find(node);
  // A second address of one node has a session that carries nothing.
  if (!was_ready || found == by_node_.end() || found->second != &session) return;
  by_node_.erase(found);
  last_ready_ = nullptr;
  events_.on_session_broken(node, unsent);
  for (auto& [peer, other] : sessions_) {
    if (!other.ready() || other.node != node || other.close.begun()) continue;
    by_node_[node] = &other;
    return events_.on_session_ready(node);
  }
}

void ClientSessions::on_connected(std::uint64_t peer) {
  Session* session = find(peer);
  if (session == nullptr) return;
  break_session(*session);
  if (session->trouble.code() == Errc::not_authorised) session->trouble = {};
  session->refused = false;
  session->heard = now_;
  greet(*session);
}

void ClientSessions::on_disconnected(std::uint64_t peer) {
  Session* session = find(peer);
  if (session == nullptr) return;
  if (session->trouble.ok()) {
    session->trouble = Status(Errc::unreachable, "connection refused or lost");
  }
  break_session(*session);
}

void ClientSessions::on_refused(std::uint64_t peer, const std::string& why) {
  Session* session = find(peer);
  if (session == nullptr) return;
  session->trouble = Status(Errc::not_authorised, why);
  port_.log(LogLevel::warn, "client.rejected",
            "address=" + session->address + " reason=" + session->trouble.message());
  check_lockout();
}

void ClientSessions::check_lockout() {
  const bool before = std::exchange(locked_out_, !lockout().empty());
  if (locked_out_ && !before) events_.on_locked_out();
}

std::string_view ClientSessions::lockout() const {
  std::string_view why;
  for (const auto& [peer, session] : sessions_) {
    if (!session.down()) return {};
    if (session.trouble.code() == Errc::not_authorised) {
      why = session.trouble.text();
    } else if (session.trouble.ok() || now_ - session.down_since < kKeySearch) {
      return {};
    }
  }
  return why;
}

void ClientSessions::on_frame(std::uint64_t peer, std::string_view frame) {
  wire::Envelope envelope;
  std::uint64_t looked = closed_;
  Session* session = find(peer);
  while (!frame.empty()) {
    if (looked != closed_) session = find(peer);  // what it told us may have closed this one
    looked = closed_;
    if (session == nullptr) return;
    session->heard = now_;
    if (wire::next_envelope(frame, envelope) == Errc::malformed) return;
    on_session_envelope(*session, envelope);
  }
}

void ClientSessions::on_session_envelope(Session& session, const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::welcome: {
      wire::Welcome welcome;
      if (wire::decode(envelope, welcome) == Errc::ok) on_welcome(session, welcome);
      return;
    }
    case wire::Kind::credit: {
      wire::Credit credit;
      if (wire::decode(envelope, credit) != Errc::ok) return;
      session.credit.grant(credit.envelopes, credit.bytes);
      return pump(session);
    }
    case wire::Kind::no_session:
      if (session.greeting()) return;
      break_session(session);
      return greet(session);
    case wire::Kind::reject: {
      wire::Reject reject;
      if (wire::decode(envelope, reject) == Errc::ok) on_reject(session, reject);
      return;
    }
    case wire::Kind::goodbye:
      session.leaving = true;
      return events_.on_session_leaving();
    case wire::Kind::drain:
    case wire::Kind::fin_ack:
    case wire::Kind::done:
      if (session.ready()) on_close_step(session, envelope.kind);
      return;
    case wire::Kind::pong:
      return session.receipts.on_pong();
    case wire::Kind::reply:
    case wire::Kind::error:
      hold_.on_reply();
      [[fallthrough]];
    default:
      if (session.ready()) events_.on_envelope(session.node, envelope);
  }
}

void ClientSessions::on_close_step(Session& session, wire::Kind kind) {
  const auto signal = [&](wire::Kind answer) {
    const std::size_t before = session.batch.size();
    wire::encode_empty(session.batch, answer);
    take(session, before, answer);
    flush(session);
  };
  if (kind == wire::Kind::drain && session.close.on_drain()) {
    std::vector<std::string> unsent;
    for (Waiting& one : std::exchange(session.waiting, {})) {
      if (wire::is_counted(one.kind)) session.receipts.on_taken_back(one.kind == wire::Kind::tell);
      unsent.push_back(std::move(one.envelope));
    }
    session.close.finish();
    signal(wire::Kind::fin);
    open(session.address);  // for the restarted node, or another one behind a load balancer
    events_.on_session_draining(unsent);
  } else if (kind == wire::Kind::fin_ack && session.close.on_fin_ack()) {
    (void)session.receipts.reset();
    if (find_ready(session.node) == &session) events_.on_session_released(session.node);
  } else if (kind == wire::Kind::done && session.close.on_done()) {
    signal(wire::Kind::goodbye);
    break_session(session);
  }
}

void ClientSessions::forget_closed() {
  closed_ += std::erase_if(sessions_, [this](const auto& entry) {
    const bool closed = entry.second.close.begun() && !entry.second.ready();
    if (closed) port_.close(entry.first);
    return closed;
  });
}

void ClientSessions::on_reject(Session& session, const wire::Reject& reject) {
  if (!session.greeting()) return;
  session.trouble = Status(static_cast<Errc>(reject.code), reject.text);
  session.refused = reject.retry_after_ms == 0;
  session.on_reject(now_, milliseconds(reject.retry_after_ms));
  const bool restarts = session.trouble.code() == Errc::not_ready;
  port_.log(restarts ? LogLevel::debug : LogLevel::warn, "client.rejected",
            "address=" + session.address + " reason=" + session.trouble.message());
}

void ClientSessions::on_welcome(Session& session, const wire::Welcome& welcome) {
  if (!session.greeting()) return;
  session.on_welcome(welcome.credit.envelopes, welcome.credit.bytes);
  session.node = welcome.node.key;
  session.lifecycle = welcome.lifecycle;
  session.calls = welcome.calls;
  session.maps = welcome.maps;
  session.order = ++orders_;
  const auto limit = [](std::uint32_t told, std::uint32_t most) {
    return told == 0 ? most : std::min(told, most);  // 0: not told
  };
  session.frame_bytes = limit(welcome.limits.frame_bytes, wire::kFrameBytesMax);
  session.batch_max = limit(welcome.limits.batch, wire::kBatchMax);
  session.ping = milliseconds(std::max<std::uint32_t>(welcome.ping_ms, 10));
  session.sent = session.pinged = now_;
  session.trouble = {};
  session.refused = false;
  session.leaving = false;
  if (by_node_.try_emplace(session.node, &session).second) events_.on_session_ready(session.node);
}

std::vector<std::string> ClientSessions::take_from_leavers(
    const std::function<bool(const wire::Message&)>& wanted) {
  std::vector<std::string> taken;
  for (auto& [node, session] : by_node_) {
    if (!session->leaving) continue;
    flush(*session);
    for (const std::string& frame : std::exchange(session->blocked, {})) {
      std::string kept;
      std::string_view rest = frame;
      wire::Envelope envelope;
      while (!rest.empty() && wire::next_envelope(rest, envelope) == Errc::ok) {
        if (!wire::is_counted(envelope.kind) || !wanted(envelope.message)) {
          kept += envelope.raw;
          continue;
        }
        session->receipts.on_unsent(envelope.kind == wire::Kind::tell);
        session->receipts.on_taken_back(envelope.kind == wire::Kind::tell);
        taken.emplace_back(envelope.raw);
      }
      if (!kept.empty()) session->blocked.push_back(std::move(kept));
    }
    for (Waiting& waiting : std::exchange(session->waiting, {})) {
      if (wire::is_counted(waiting.kind) && wanted(wire::own_envelope(waiting.envelope).message)) {
        session->receipts.on_taken_back(waiting.kind == wire::Kind::tell);
        taken.push_back(std::move(waiting.envelope));
      } else {
        session->waiting.push_back(std::move(waiting));
      }
    }
    pump(*session);
  }
  return taken;
}

std::vector<std::string> ClientSessions::goodbye() {
  std::string frame;
  wire::encode_empty(frame, wire::Kind::goodbye);
  std::vector<std::string> all;
  for (auto& [peer, session] : sessions_) {
    if (!session.ready()) continue;
    flush(session);
    for (std::string& unsent : take_unsent(session)) all.push_back(std::move(unsent));
    (void)port_.send(peer, frame);
  }
  return all;
}

void ClientSessions::tick() {
  forget_closed();
  check_lockout();
  std::vector<std::uint64_t> silent;
  for (auto& [peer, session] : sessions_) {
    if (session.hello_due(now_)) greet(session);
    if (!session.ready()) continue;
    if (!session.withdrawn.empty()) pump(session);
    if (!session.blocked.empty()) flush(session);
    if (now_ >= session.next_ping()) ping(session);
    if (now_ >= session.gone_at()) silent.push_back(peer);
  }
  for (const std::uint64_t peer : silent) {
    Session& session = sessions_.at(peer);
    session.trouble = Status(Errc::unreachable, "it does not answer any more");
    session.heard = now_;
    break_session(session);
    port_.close(peer);
    port_.open(peer, session.address);
  }
}

Time ClientSessions::next_deadline() const {
  Time next = kNever;
  for (const auto& [peer, session] : sessions_) {
    next = std::min(next, session.retry_at(now_));
    if (!session.ready()) {
      if (session.close.begun()) next = std::min(next, now_);
      const bool refused = session.trouble.code() == Errc::not_authorised;
      if (refused && !locked_out_) next = std::min(next, now_ + kKeySearch / 10);
      continue;
    }
    next = std::min({next, session.next_ping(), session.gone_at()});
  }
  return next;
}

bool ClientSessions::refused_by_all() const {
  if (!lockout().empty()) return true;
  return !sessions_.empty() && std::all_of(sessions_.begin(), sessions_.end(),
                                           [](const auto& entry) { return entry.second.refused; });
}

std::map<std::string, Status> ClientSessions::troubles() const {
  std::map<std::string, Status> all;
  for (const auto& [peer, session] : sessions_) {
    if (!session.ready()) all[session.address] = session.trouble;
  }
  return all;
}

}  // namespace shardbus::client
