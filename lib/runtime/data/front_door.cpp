#include "runtime/data/front_door.hpp"

#include <algorithm>

#include "wire/diagnosis.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kStrikesMax = 1000;
constexpr std::uint32_t kBadFramesMax = 16;
constexpr Duration kImplicitIdle = std::chrono::seconds(60);
constexpr Duration kLastWords = milliseconds(100);  // so that NO_SESSION arrives before the cut
constexpr std::string_view kWasSilent =
    ": it was silent for too long; if a handler may block its process, raise its max_pause";
constexpr Duration kSessionSweep = milliseconds(100);

bool only_workers_send(wire::Kind kind) {
  return kind == wire::Kind::reply || kind == wire::Kind::error || kind == wire::Kind::released ||
         kind == wire::Kind::offer || kind == wire::Kind::completed || kind == wire::Kind::effect ||
         kind == wire::Kind::part || kind == wire::Kind::part_ack;
}

}  // namespace

void FrontDoor::on_frame(std::uint32_t connection, bool delimited, std::string_view frame) {
  FrontSession* session = sessions_.on_connection(connection);
  if (session != nullptr) {
    session->heard = context_.now;
  } else if (!access_.admits(connection)) {
    return;
  }
  wire::Envelope envelope;
  std::uint32_t count = 0;
  while (!frame.empty()) {
    const std::string_view bytes = frame;
    const Errc outcome = wire::next_envelope(frame, envelope);
    if (outcome == Errc::ok && ++count <= wire::kBatchMax) {
      on_envelope(connection, delimited, session, envelope);
      // A frame may close its own session (goodbye, too many strikes).
      if (session == nullptr && count > 0 && sessions_.on_connection(connection) == nullptr) {
        if (envelope.kind != wire::Kind::who) return;
      }
      continue;
    }
    if (outcome == Errc::ok || outcome == Errc::malformed) frame = {};
    refuse_bytes(connection, delimited, session, envelope, outcome, bytes);
  }
}

// `outcome`: why the envelope cannot be taken; ok where its frame has too many.
void FrontDoor::refuse_bytes(std::uint32_t connection, bool delimited, FrontSession* session,
                             const wire::Envelope& envelope, Errc outcome, std::string_view bytes) {
  wire::Correlation to = envelope.correlation;
  if (outcome == Errc::unknown_kind) {
    context_.count(Count::unknown_kinds);
    if (to.none()) return;
  } else {
    context_.count(Count::malformed_frames);
  }
  std::string text;
  if (outcome == Errc::ok || outcome == Errc::malformed) {
    if (outcome == Errc::ok || envelope.kind != wire::Kind::ask) to = {};
    text = outcome == Errc::ok ? "a frame may hold at most 1024 envelopes" : wire::diagnose(bytes);
    outcome = Errc::malformed;
  }
  if (session != nullptr) return sessions_.send_error(*session, to, outcome, text);
  std::string answer;
  wire::encode(answer, wire::Reply{to, static_cast<std::uint16_t>(outcome), text, {}});
  send_now(connection, delimited, answer);
}

void FrontDoor::on_bad_frame(std::uint32_t connection, std::size_t frames) {
  context_.count(Count::bad_frames);
  if (offenders_.size() > context_.config.sessions) offenders_.clear();
  std::uint32_t& times = offenders_[connection];
  ++times;
  if (times == 1) {
    std::string answer;
    wire::encode(answer,
                 wire::Reply{{},
                             static_cast<std::uint16_t>(Errc::bad_frame),
                             "a message is one frame, or an empty frame and one; this had " +
                                 std::to_string(frames),
                             {}});
    send_now(connection, false, answer);
  }
  if (times < kBadFramesMax) return;
  offenders_.erase(connection);
  context_.count(Count::kicked);
  if (FrontSession* session = sessions_.on_connection(connection)) return close(*session, true);
  context_.wire->kick_front(connection);
}

void FrontDoor::on_envelope(std::uint32_t connection, bool delimited, FrontSession*& session,
                            wire::Envelope& envelope) {
  if (envelope.kind == wire::Kind::hello) return on_hello(connection, delimited, session, envelope);
  if (envelope.kind == wire::Kind::who) return send_here(connection, delimited);
  if (envelope.kind == wire::Kind::goodbye) held_hellos_.forget(connection);
  if (session == nullptr) return on_stranger(connection, delimited, session, envelope);
  session->delimited = delimited;
  on_session_envelope(session, envelope);
}

void FrontDoor::on_stranger(std::uint32_t connection, bool delimited, FrontSession*& session,
                            wire::Envelope& envelope) {
  const bool message = envelope.kind == wire::Kind::tell || envelope.kind == wire::Kind::ask;
  if (!message || (envelope.message.flags & wire::kFlagGreeted) != 0) {
    if (envelope.kind == wire::Kind::goodbye) return;
    context_.count(Count::no_session);
    std::string frame;
    wire::encode_no_session(frame, static_cast<std::uint16_t>(Errc::no_session), "greet first");
    return send_now(connection, delimited, frame);
  }
  if (sessions_.size() >= context_.config.sessions) {
    context_.count(Count::refused_sessions);
    std::string frame;
    wire::encode(frame, wire::Reply{envelope.correlation,
                                    static_cast<std::uint16_t>(Errc::busy),
                                    "sessions are at their limit",
                                    {}});
    return send_now(connection, delimited, frame);
  }
  session = &sessions_.open(connection, delimited);
  session->implicit = true;
  access_.identify(*session);
  session->credit = core::CreditGrant(UINT64_MAX / 4, UINT64_MAX / 4);
  on_session_envelope(session, envelope);
}

void FrontDoor::on_session_envelope(FrontSession*& session, wire::Envelope& envelope) {
  if (session->role != wire::Role::worker && only_workers_send(envelope.kind)) {
    return sessions_.send_error(*session, envelope.correlation, Errc::not_authorised,
                                "this kind is for workers");
  }
  switch (envelope.kind) {
    case wire::Kind::tell:
    case wire::Kind::ask:
      return on_message(session, envelope);
    case wire::Kind::reply:
    case wire::Kind::error:
      return on_reply(*session, envelope);
    case wire::Kind::ping:
      if (!session->told_too_late) sessions_.signal(*session, wire::Kind::pong);
      return;
    case wire::Kind::fin:
      session->closing.on_fin();
      return;
    case wire::Kind::credit: {
      wire::Credit credit;
      if (wire::decode(envelope, credit) != Errc::ok) break;
      session->grant.grant(credit.envelopes, credit.bytes);
      return remote_.on_credit();
    }
    case wire::Kind::fence: {
      wire::Fence fence;
      if (wire::decode(envelope, fence) != Errc::ok || session->sender == 0) break;
      return dispatch_.on_fence(*session, std::move(fence), envelope.raw);
    }
    case wire::Kind::withdraw:
      if (withdrawals_.note(*session, envelope)) return;
      break;
    case wire::Kind::released:
    case wire::Kind::completed:
    case wire::Kind::effect:
    case wire::Kind::part:
    case wire::Kind::part_ack:
      if (remote_.on_envelope(session->number, envelope)) return;
      break;
    case wire::Kind::offer: {
      std::vector<HostedType> types;
      if (wire::decode_offer(envelope, types) != Errc::ok) break;
      Worker& worker = *remote_.workers().find(session->number);
      if (types.empty())
        return remote_.stopping().on_stop(worker, wire::decode_stop(envelope),
                                          session->closing.begun());
      worker.stops = false;
      if (remote_.workers().node_leaves() || session->closing.begun())
        return remote_.workers().retire(worker);
      return handshake_.offer(*session, types);
    }
    case wire::Kind::goodbye:
      close(*session, false);
      session = nullptr;
      return;
    case wire::Kind::pong:
      return remote_.on_pong(session->number);
    default:
      // Known kinds that only nodes may send; a client has no right to them.
      return sessions_.send_error(*session, envelope.correlation, Errc::not_authorised,
                                  "this kind is not for clients");
  }
  context_.count(Count::malformed_frames);
  sessions_.send_error(*session, envelope.correlation, Errc::malformed, "");
}

void FrontDoor::on_reply(FrontSession& session, const wire::Envelope& envelope) {
  const wire::Reply& reply = envelope.reply;
  (void)session.credit.receive(envelope.raw.size());
  (void)sessions_.begin(session);  // for its credit
  if (reply.correlation.none() && reply.code != 0 && session.calls)
    return context_.drop_tell(Errc{reply.code},
                              std::string(reply.text) + " worker=" + session.label);
  if (!reply.correlation.is_port()) return context_.drop_reply("it has no reply port");
  // From a worker, too_large is about the reply of a handler that has run.
  const Errc code = Errc{reply.code} == Errc::too_large ? Errc::handler_failed : Errc{reply.code};
  asks_.answer(reply.correlation.node, reply.correlation.slot, {code, reply.text, reply.payload});
}

bool FrontDoor::over_credit(FrontSession*& session, const wire::Envelope& envelope) {
  const bool within = session->implicit ? envelope.kind == wire::Kind::tell ||
                                              session->in_flight < wire::kImplicitAsksMax
                                        : session->credit.receive(envelope.raw.size());
  if (within) return false;
  context_.count(Count::over_credit);
  if (envelope.kind == wire::Kind::ask) {
    sessions_.send_error(*session, envelope.correlation, Errc::overloaded,
                         session->implicit ? kImplicitAsksFull : "over the credit");
  } else {
    context_.drop_tell(TellName::of(envelope.message), Errc::overloaded, "over the credit");
  }
  if (!session->implicit && ++session->strikes >= kStrikesMax) {
    context_.count(Count::kicked);
    context_.listener->log(LogLevel::warn, "front.kicked",
                           "client=" + session->label + " reason=over_credit");
    std::string frame;
    wire::encode_no_session(frame, static_cast<std::uint16_t>(Errc::overloaded),
                            "the session went over its credit again and again");
    send_now(session->connection, session->delimited, frame);
    kicks_.emplace_back(context_.now + kLastWords, session->connection);
    close(*session, false);
    session = nullptr;
    return true;
  }
  // What was refused is done with: without new credit the session could never go on.
  (void)sessions_.begin(
      *session);  // renewed at the end of the pass, or a flood would never be over it
  return true;
}

[[gnu::cold]] bool FrontDoor::is_too_late(FrontSession& session, const wire::Envelope& envelope) {
  constexpr std::string_view kLeft = "the node has left";
  session.called = context_.now;
  if (session.close || !sessions_.calls_ended()) return false;
  if (envelope.kind == wire::Kind::tell) {
    session.told_too_late = true;
    context_.drop_tell(TellName::of(envelope.message), Errc::stopped, kLeft);
  } else if (!session.told_too_late) {
    sessions_.send_error(session, envelope.correlation, Errc::not_ready, kLeft);
  }
  return true;
}

void FrontDoor::on_message(FrontSession*& session, wire::Envelope& envelope) {
  if (leaving_ && is_too_late(*session, envelope)) [[unlikely]]
    return;
  if (over_credit(session, envelope)) return;
  client_calls_ += session->role == wire::Role::worker ? 0 : 1;
  (void)sessions_.begin(*session);  // for its credit
  if (access_.permits(*session, envelope.message)) dispatch_.on_message(*session, envelope);
}

// --- sessions ---

void FrontDoor::close(FrontSession& session, bool kick, std::string_view cause) {
  const std::uint64_t number = session.number;
  const std::uint64_t sender = session.sender;
  const std::uint32_t connection = session.connection;
  const bool worker = session.role == wire::Role::worker;
  // It answers the ports that it has kept through its next node.
  if (worker && session.closing.step() == core::CloseStep::done) {
    const NodeKey key = remote_.workers().find(number)->key();
    const auto kept = [key](const Asks::Ask& ask) { return ask.target == key; };
    asks_.aim(asks_.slots().find_all(kept), context_.self());
  }
  // A message may have made it silent, or made it break a limit. Its return would not excuse that.
  const bool at_fault = !cause.empty() || is_deaf(session) || session.strikes >= kStrikesMax;
  const WorkerTag lost = at_fault ? WorkerTag{} : session.worker_tag;
  dispatch_.on_closing(session);
  std::vector<std::string> unsent = sessions_.close(session);
  if (kick) context_.wire->kick_front(connection);
  if (worker) {
    // A process that has connected again is alive, so its messages are no suspects.
    const bool alive = context_.worker_returns.has_survived(lost);
    remote_.on_worker_gone(number, std::move(unsent),
                           alive ? "the connection to the worker that had the message broke"
                                 : std::string(kWorkerGone).append(cause),
                           {alive ? HostFate::alive : HostFate::died, lost});
  }
  if (!sessions_.has_sender(sender)) shards_.forget_sender(sender);
}

void FrontDoor::on_hello(std::uint32_t connection, bool delimited, FrontSession*& session,
                         const wire::Envelope& envelope) {
  wire::Hello hello;
  wire::Reject rejection{static_cast<std::uint16_t>(Errc::malformed), "HELLO cannot be read", 0};
  held_hellos_.forget(connection);
  if (wire::decode(envelope, hello) == Errc::ok) {
    rejection = handshake_.objection(connection, hello, session, leaving_);
  } else {
    context_.count(Count::malformed_frames);
  }
  if (rejection.code == 0 && !FrontHandshake::is_repeated(hello, session)) {
    const auto screened = held_hellos_.screen(hello, connection, delimited, envelope.raw);
    if (!screened) return;
    rejection = *screened;
  }
  if (rejection.code != 0) {
    context_.count(Count::rejected);
    std::string frame;
    wire::encode(frame, rejection);
    return send_now(connection, delimited, frame);
  }
  if (FrontHandshake::is_repeated(hello, session)) return handshake_.welcome(*session);
  if (session != nullptr) close(*session, false);  // another one begins
  session = &sessions_.open(connection, delimited);
  // It may be the successor of one that died without a word.
  if (hello.role == wire::Role::worker) next_sweep_ = context_.now;
  handshake_.accept(*session, hello);
}

// The ReplyGate normally keeps a client below both amounts, but it goes by estimates. Each other
// node may have a link full of replies on the way before it hears that the client is behind.
bool FrontDoor::is_deaf(const FrontSession& session) const {
  constexpr std::size_t kStalledBytesMax = std::size_t{32} << 20;
  constexpr std::size_t kUnsentBytesMax = std::size_t{256} << 20;
  constexpr Duration kStall = milliseconds(500);
  const bool stalled =
      session.role != wire::Role::worker && context_.now - session.drained > kStall;
  const std::size_t on_the_way = std::min<std::size_t>(links_.size(), 8) * (std::size_t{56} << 20);
  return session.unsent_bytes > (stalled ? kStalledBytesMax : kUnsentBytesMax) + on_the_way;
}

void FrontDoor::send_here(std::uint32_t connection, bool delimited) {
  std::string frame;
  wire::encode(frame, wire::Here{context_.config.cluster, context_.cluster_id, context_.config.self,
                                 context_.side});
  send_now(connection, delimited, frame);
}

void FrontDoor::tick() {
  for (const auto& [connection, delimited, envelope] : held_hellos_.take_decided()) {
    if (!context_.wire->front_is_gone(connection)) on_frame(connection, delimited, envelope);
  }
  if (sessions_.take_table_due()) {
    for (auto& [number, session] : sessions_.all()) {
      if (session->wants_table && !leaving_) handshake_.send_table(*session);
    }
  }
  while (!kicks_.empty() && kicks_.front().first <= context_.now) {
    context_.wire->kick_front(kicks_.front().second);
    kicks_.pop_front();
  }
  if (next_sweep_ > context_.now) return;
  next_sweep_ = context_.now + std::min<Duration>(kSessionSweep, context_.config.ping_interval / 4);
  const bool scarce = sessions_.size() > context_.config.sessions / 2;
  std::vector<std::pair<FrontSession*, std::string_view>> gone;
  for (auto& [number, session] : sessions_.all()) {
    const Duration patience = session->implicit
                                  ? kImplicitIdle
                                  : std::max(4 * context_.config.ping_interval, session->max_pause);
    const bool closing = session->closing.begun();
    const bool behind =
        (leaving_ || closing) && context_.wire->front_is_behind(session->connection);
    // Closing right after the last reply would discard it from the socket.
    const bool waits = session->in_flight > 0 || !session->deferred.empty() || behind;
    if (waits && session->unsent.empty()) session->drained = context_.now;
    const bool silent =
        !waits && context_.now - std::max(session->heard, session->drained) > patience;
    if (!session->dirty && context_.now - session->heard > kSessionSweep) {
      session->batch.shrink_to_fit();  // it is empty, and there may be many idle ones
    }
    if (!session->unsent.empty() && context_.wire->front_is_gone(session->connection))
      sessions_.count_lost_replies(*session);
    const bool deaf = is_deaf(*session);
    if (deaf) context_.count(Count::kicked);
    // ZeroMQ tells nobody that a peer of a ROUTER is gone. Asks wait for a worker; others may leave
    // without a word, and are looked at when room gets scarce.
    const bool worker = session->role == wire::Role::worker;
    const bool cut =
        (worker || scarce || session->backed_up() || (closing && !sessions_.backlog())) &&
        context_.wire->front_is_gone(session->connection);
    if (silent || deaf || cut || (worker && context_.now - session->heard > patience)) {
      const char* reason = deaf ? "does_not_read" : cut ? "disconnected" : "silent";
      context_.listener->log(LogLevel::info, "front.closed",
                             "client=" + session->label + " reason=" + reason);
      gone.emplace_back(session, deaf || cut ? std::string_view() : kWasSilent);
    }
  }
  for (const auto& [session, cause] : gone) close(*session, true, cause);
}

Time FrontDoor::next_deadline() const {
  if (!held_hellos_.empty()) return context_.now;  // that is, at each tick
  const Time kick = kicks_.empty() ? kNever : kicks_.front().first;
  return std::min(
      {sessions_.next_deadline(), kick, sessions_.all().empty() ? kNever : next_sweep_});
}

void FrontDoor::send_now(std::uint32_t connection, bool delimited, const std::string& frame) {
  (void)context_.wire->send_front(connection, delimited, frame);
}

void FrontDoor::say_goodbye() {
  leaving_ = true;
  for (auto& [number, session] : sessions_.all()) {
    if (session->implicit) continue;
    // Tables are throttled, and a smart client sends here until it knows the new owners.
    if (session->wants_table && !session->closing.begun()) handshake_.send_table(*session);
    if (!session->close) sessions_.signal(*session, wire::Kind::goodbye);
  }
}

void FrontDoor::end_sessions(std::string_view why) {
  for (const auto& [number, session] : sessions_.all()) session->relayed.hurry();
  sessions_.flush();
  std::string frame;
  wire::encode_no_session(frame, static_cast<std::uint16_t>(Errc::no_session), why);
  for (const auto& [number, session] : sessions_.all()) {
    if (!session->implicit) send_now(session->connection, session->delimited, frame);
  }
}

void FrontDoor::dismiss(std::uint64_t number, std::string_view why, Errc code) {
  const auto found = sessions_.all().find(number);
  if (found == sessions_.all().end()) return;
  FrontSession& session = *found->second;
  std::string frame;
  wire::encode_no_session(frame, static_cast<std::uint16_t>(code), why);
  send_now(session.connection, session.delimited, frame);
  close(session, false);
}

void FrontDoor::on_new_connection(std::uint32_t connection) {
  held_hellos_.forget(connection);
  if (FrontSession* const stale = sessions_.on_connection(connection)) close(*stale, false);
}

void FrontDoor::on_revoked(std::uint32_t connection) {
  kicks_.emplace_back(context_.now + kLastWords, connection);
}

void FrontDoor::set_policy(std::shared_ptr<const access::Policy> policy) {
  context_.config.policy = std::move(policy);
  std::map<std::uint64_t, std::string> ended;
  for (const auto& [number, session] : sessions_.all()) {
    std::string why;
    if (!access_.identify(*session)) {
      why = "authentication failed: the key " + session->key + " has been revoked";
    } else if (const Worker* const worker = remote_.workers().find(number)) {
      if (session->rights->host.empty()) why = access_.objection(*session, "any type");
      if (why.empty()) why = access_.refuse_subscriptions(*session->rights, worker->behaviours);
      for (const std::uint32_t type : worker->types) {
        if (why.empty()) why = access_.objection(*session, catalog_.at(type).name);
      }
    }
    if (!session->implicit)
      session->credit.set_window(session->own_window(context_.config).messages);
    if (why.empty()) continue;
    context_.count(Count::revoked);
    context_.listener->log(LogLevel::warn, "security.revoked",
                           "client=" + session->rights->name + " key=" + session->key);
    ended[number] = std::move(why);
  }
  for (const auto& [number, why] : ended) dismiss(number, why, Errc::not_authorised);
  access_.forget_removed_clients();
  watchers_.wake_sessions();
}

}  // namespace shardbus::runtime
