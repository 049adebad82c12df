#include "runtime/net/sessions.hpp"

#include <algorithm>

#include "runtime/net/lost_tells.hpp"
#include "runtime/net/unsent_states.hpp"

#include "wire/lifecycle_codec.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kBacklogPatience = milliseconds(5);
constexpr Duration kRetry = milliseconds(10);
constexpr Duration kSlowPatience = milliseconds(100);  // between grants under pressure
constexpr Duration kDraining = milliseconds(100);
constexpr Duration kTableDelay = std::chrono::milliseconds(10);
// While changes go on, as in a drain: a client that reads nothing but tables answers nobody.
constexpr Duration kTableEvery = std::chrono::milliseconds(100);

// Two clients with the same tag would only share their allowance for replies.
std::uint32_t tag_for(std::uint64_t number) {
  return static_cast<std::uint32_t>(number * 0x9e3779b97f4a7c15U >> 40) | 1U << 23;
}

}  // namespace

FrontSession* Sessions::find(std::uint64_t number) {
  if (last_ != nullptr && last_->number == number) return last_;
  const auto found = by_number_.find(number);
  if (found == by_number_.end()) return nullptr;
  last_ = found->second;
  return last_;
}

FrontSession& Sessions::open(std::uint32_t connection, bool delimited) {
  auto& slot = sessions_[connection];
  slot = std::make_unique<FrontSession>();
  slot->connection = connection;
  slot->delimited = delimited;
  slot->number = context_.random_number();
  slot->tag = tag_for(slot->number);
  slot->heard = context_.now;
  by_number_[slot->number] = slot.get();
  return *slot;
}

[[gnu::noinline]] void Sessions::answer(std::uint64_t number, std::string_view opaque,
                                        const ReplyView& reply, bool relayed) {
  FrontSession* session = find(number);
  if (session == nullptr) return context_.drop_reply("its caller has disconnected");
  --session->in_flight;
  ++session->batch_answers;
  if (relayed) session->relayed.on_reply();
  (void)begin(*session);
  wire::encode(session->batch, wire::Reply{{opaque, kNoNode, 0},
                                           static_cast<std::uint16_t>(reply.error),
                                           reply.text,
                                           reply.payload});
  commit(*session);
}

void Sessions::send_error(FrontSession& session, const wire::Correlation& correlation, Errc code,
                          std::string_view text) {
  context_.count_failed_ask(code);
  (void)begin(session);
  wire::encode(session.batch, wire::Reply{correlation, static_cast<std::uint16_t>(code), text, {}});
  commit(session);
}

void Sessions::on_fence_ok(const wire::FenceOk& answer) {
  const auto found = by_sender_.find(answer.sender);
  if (found == by_sender_.end()) return;
  (void)begin(*found->second);
  wire::encode(found->second->batch, answer);
  commit(*found->second);
}

void Sessions::send_raw(std::uint64_t number, std::string_view envelope) {
  FrontSession* session = find(number);
  if (session == nullptr) return;
  (void)begin(*session);
  session->batch.append(envelope);
  commit(*session);
}

void Sessions::signal(FrontSession& session, wire::Kind kind) {
  (void)begin(session);
  wire::encode_empty(session.batch, kind);
  commit(session);
}

void Sessions::drain(FrontSession& session, bool last_host) {
  if (!session.closing.drain()) return;
  closing_[session.number] = &session;
  (void)begin(session);
  wire::encode_drain(session.batch, last_host);
  commit(session);
}

bool Sessions::has_unread(const FrontSession& session) const {
  return session.unsent.empty() ? context_.wire->front_is_behind(session.connection)
                                : !context_.wire->front_is_gone(session.connection);
}

void Sessions::send_clock(const FrontSession& session, bool flush) {
  const auto now = static_cast<std::uint64_t>(context_.config.test->unix_ms.load());
  std::string envelope;
  wire::encode(envelope, wire::TestClock{now, flush ? session.number : 0});
  send_raw(session.number, envelope);
}

void Sessions::send_state(std::uint64_t number, std::string_view envelope) {
  FrontSession* session = find(number);
  if (session == nullptr) return;
  (void)begin(*session);
  session->batch.append(envelope);
  session->batch_states += envelope.size();
  commit(*session);
}

std::vector<wire::Restore> Sessions::take_back_states(
    std::uint64_t number, const std::function<bool(const wire::Restore&)>& wanted) {
  std::vector<wire::Restore> states;
  FrontSession* session = find(number);
  if (session == nullptr) return states;
  for (FrontSession::Unsent& unsent : session->unsent) {
    const std::size_t before = unsent.frame.size();
    for (wire::Restore& state : take_unsent_states(unsent.frame, wanted)) {
      states.push_back(std::move(state));
    }
    unsent.states -= before - unsent.frame.size();
  }
  std::erase_if(session->unsent, [](const auto& unsent) { return unsent.frame.empty(); });
  return states;
}

void Sessions::commit(FrontSession& session) {
  if (session.batch.size() > wire::kFrameBytesMax && session.batch_count > 0) {  // one too many
    std::string last = session.batch.substr(session.last_begin);
    session.batch.resize(session.last_begin);
    const std::size_t states = std::min(session.batch_states, session.batch.size());
    const std::size_t more = session.batch_states - states;  // of the last one, if it is one
    session.batch_states = states;
    flush_session(session);
    session.batch = std::move(last);
    session.batch_states = more;
  }
  ++session.batch_count;
  if (session.batch_count >= session.max_batch || session.batch.size() >= wire::kFlushBytes) {
    flush_session(session);
  }
}

[[gnu::noinline]] void Sessions::flush_session(FrontSession& session) {
  if (session.batch_count > 0) {
    const bool taken =
        session.unsent.empty() &&
        context_.wire->send_front(session.connection, session.delimited, session.batch);
    if (!taken) {
      if (session.unsent.empty()) session.drained = context_.now;
      session.unsent_bytes += session.batch.size() - session.batch_states;
      session.unsent.push_back({session.batch, session.batch_states});
      if (session.backed_up() && session.role == wire::Role::client)
        behind_[session.number] = &session;
    }
    session.batch.clear();
    session.batch_count = session.batch_answers = 0;
    session.batch_states = 0;
  }
  while (!session.unsent.empty() && context_.wire->send_front(session.connection, session.delimited,
                                                              session.unsent.front().frame)) {
    const FrontSession::Unsent& sent = session.unsent.front();
    session.unsent_bytes -= sent.frame.size() - sent.states;
    session.unsent.pop_front();
    if (!session.backed_up()) behind_.erase(session.number);
    session.drained = context_.now;
  }
}

void Sessions::flush_dirty() {
  std::size_t later = 0;
  next_send_ = kNever;
  for (std::size_t i = 0; i < dirty_.size(); ++i) {
    FrontSession* const found = find(dirty_[i]);
    if (found == nullptr) continue;
    FrontSession& session = *found;
    const bool renewed = renew_credit(session);
    if (session.batch_answers < session.batch_count || scope_ != DrainScope::none || closed_)
      session.relayed.hurry();
    if (session.relayed.holds(context_.now, session.batch_count, session.batch.size())) {
      dirty_[later++] = session.number;
      next_send_ = std::min(next_send_, session.relayed.until());
      continue;
    }
    flush_session(session);
    session.dirty = !renewed || !session.unsent.empty();
    if (!session.dirty) continue;
    dirty_[later++] = session.number;
    if (!session.unsent.empty() && context_.now - session.drained < kDraining) {
      next_send_ = std::min(next_send_, context_.now + milliseconds(1));
    }
  }
  dirty_.resize(later);
  retry_ = dirty_.empty() ? kNever : context_.now + kRetry;
}

// Asks that hardly move are waiting for something other than this node, and must not block the
// session's other calls. True: grant what is free now.
bool Sessions::excuse_long_asks(FrontSession& session) {
  const Duration patience = milliseconds(session.excused == 0 ? 250 : 100);
  session.starved = std::min(session.starved, context_.now);
  if (context_.now - session.starved < patience) return false;
  const std::size_t window = session.own_window(context_.config).messages;
  const bool stalled = session.in_flight - session.excused >= window - window / 32;
  if (stalled) session.excused = session.in_flight;
  return session.in_flight - session.excused < window;
}

// Replies that are far larger than expected can only be slowed at their workers. A client that has
// stopped reading holds up nobody.
bool Sessions::any_flooded() const {
  constexpr std::size_t kFloodBytes = std::size_t{128} << 20;
  return std::ranges::any_of(behind_, [this](const auto& one) {
    return one.second->unsent_bytes >= kFloodBytes &&
           context_.now - one.second->drained < 5 * kDraining;
  });
}

// Asks that are still open keep their share of the window, which bounds what one client has here.
// Only at the end of a pass, and later while input is left: what waits in the socket was sent on
// the credit of before. Renewed with every envelope, credit would never refuse a flood. False:
// later.
bool Sessions::renew_credit(FrontSession& session) {
  if (session.implicit || (closed_ && !session.close)) return true;
  // A worker's credit also carries the calls that its open asks are waiting for.
  const bool at_once = session.calls && session.role == wire::Role::worker;
  if (at_once || session.excused > session.in_flight) session.excused = session.in_flight;
  if (!session.credit.due(session.in_flight - session.excused)) {
    if (!session.credit.used_up() || !session.calls) return true;
    if (!excuse_long_asks(session)) return false;
  }
  const std::uint32_t open = session.in_flight - session.excused;
  // A client that does not read gets nothing more to ask.
  if (!session.unsent.empty() || !session.deferred.empty()) return false;
  if (session.role == wire::Role::worker && any_flooded()) return false;
  if (session.rate != nullptr && session.rate->debt(context_.now) > Duration::zero()) return false;
  Pressure level = session.takes_reports ? Pressure::none : session.pressed.level();
  // A worker's replies need the same credit, and may be what relieves the pressure.
  if (session.role == wire::Role::worker) level = std::min(level, Pressure::high);
  const bool stops = scope_ >= DrainScope::clients && session.role != wire::Role::worker;
  if (level >= (stops ? Pressure::high : Pressure::full)) return false;
  const Duration waited = context_.now - session.renewed;
  if ((level != Pressure::none && waited < kSlowPatience) ||
      (backlog_ && waited < kBacklogPatience)) {
    return false;
  }
  const bool trickles = level == Pressure::high;
  if (!trickles) {
    session.credit.renew(open);
  } else if (!session.credit.extend(open, FrontSession::kTrickle.messages,
                                    FrontSession::kTrickle.bytes)) {
    return false;
  }
  session.renewed = context_.now;
  session.starved = kNever;
  (void)begin(session);
  wire::encode(session.batch,
               wire::Credit{session.credit.told_envelopes(), session.credit.told_bytes()});
  commit(session);
  return !trickles;
}

void Sessions::on_table() {
  if (table_due_ != kNever) return;
  table_due_ = std::max(context_.now + kTableDelay, tables_sent_ + kTableEvery);
}

bool Sessions::take_table_due() {
  if (table_due_ > context_.now) return false;
  table_due_ = kNever;
  tables_sent_ = context_.now;
  return true;
}

FrontSession* Sessions::on_connection(std::uint32_t connection) {
  const auto found = sessions_.find(connection);
  return found == sessions_.end() ? nullptr : found->second.get();
}

void Sessions::set_sender(FrontSession& session, std::uint64_t sender) {
  session.sender = sender;
  if (sender != 0) session.tag = tag_for(sender);
  if (sender != 0) by_sender_[sender] = &session;
}

void Sessions::count_lost_replies(FrontSession& session) {
  std::uint64_t replies = 0;
  wire::Envelope envelope;
  for (FrontSession::Unsent& one : session.unsent) {
    if (std::exchange(one.counted_as_lost, true)) continue;
    std::string_view frame = one.frame;
    while (!frame.empty() && wire::next_envelope(frame, envelope) == Errc::ok) {
      const bool answers = envelope.kind == wire::Kind::reply || envelope.kind == wire::Kind::error;
      if (answers && !envelope.reply.correlation.none()) ++replies;
    }
  }
  if (replies > 0) context_.drop_reply("its caller has disconnected", replies);
}

std::vector<std::string> Sessions::close(FrontSession& session) {
  session.unsent.push_back({std::move(session.batch)});
  count_lost_replies(session);
  std::vector<std::string> unsent;
  for (FrontSession::Unsent& one : session.unsent) unsent.push_back(std::move(one.frame));
  for (const std::string& frame : unsent) count_lost_tells(context_, frame);
  last_ = nullptr;
  std::erase(dirty_, session.number);
  behind_.erase(session.number);
  closing_.erase(session.number);
  const auto named = by_sender_.find(session.sender);
  if (named != by_sender_.end() && named->second == &session) by_sender_.erase(named);
  by_number_.erase(session.number);
  sessions_.erase(sessions_.find(session.connection));
  return unsent;
}

bool Sessions::has_credit(std::uint64_t number, std::size_t bytes) {
  const FrontSession* const session = find(number);
  return session != nullptr && session->grant.covers(bytes);
}

bool Sessions::has_spare_credit(std::uint64_t number, std::size_t bytes) {
  const FrontSession* const session = find(number);
  return session != nullptr && session->grant.left() > session->first_grant.envelopes / 2 &&
         session->grant.covers(bytes + session->first_grant.bytes / 2);
}

void Sessions::send_on_credit(std::uint64_t number, std::string_view envelope) {
  if (FrontSession* const session = find(number)) session->grant.use(envelope.size());
  send_raw(number, envelope);
}

}  // namespace shardbus::runtime
