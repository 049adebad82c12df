#include "runtime/data/front_dispatch.hpp"

#include <algorithm>

#include "base/raised.hpp"
#include "runtime/net/lost_tells.hpp"
#include "wire/pressure_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr milliseconds kLongestAsk{wire::kTimeLeftMsMax};
constexpr std::uint32_t kLongAsksMax = 65536;
constexpr QueueSize kImplicitDeferredMax{4096, std::size_t{16} << 20};

milliseconds time_allowed(const wire::Message& ask) {
  return ask.time_left_ms == 0 ? kDefaultAskTimeout : milliseconds(ask.time_left_ms);
}

void mark_as_from(const FrontSession& client, wire::Message& message) {
  message.flags = (message.flags & wire::kFlagGreeted) | client.tag << wire::kClientTagShift;
}

}  // namespace

void FrontDispatch::on_message(FrontSession& session, wire::Envelope& envelope) {
  wire::Message& message = envelope.message;
  const bool ask = message.kind == wire::Kind::ask;
  if (message.correlation.is_port() || (ask && message.correlation.none())) {
    return sessions_.send_error(session, message.correlation, Errc::malformed,
                                "a client's correlation is an integer, a string or bytes");
  }
  // A worker's messages never wait here: they must keep their order with its reports of turns.
  if (session.role == wire::Role::worker) return from_worker(session, message);
  if (session.implicit) [[unlikely]] {
    // No credit slows it, so its messages should run at once instead of filling a queue.
    context_.slice_end = kNever;
    if (session.deferred_size().reaches(kImplicitDeferredMax)) resume(session, Resume::all);
  }
  if (!session.deferred.empty() || (ask && session.backed_up())) {
    return defer(session, envelope.raw);
  }
  mark_as_from(session, message);
  dispatch(session, message);
}

void FrontDispatch::on_fence(FrontSession& session, wire::Fence fence, std::string_view envelope) {
  if (!session.deferred.empty()) {
    // Fences need no credit, and the client repeats one that is dropped.
    const QueueSize limit = FrontSession::window(context_.config).times(2);
    if (!session.deferred_size().reaches(limit)) defer(session, envelope);
    return;
  }
  fence.sender = session.sender;
  fence.reply = {};
  router_.on_client_fence(fence);
}

void FrontDispatch::from_worker(FrontSession& session, wire::Message& message) {
  if (!session.takes_reports) context_.slice_end = kNever;  // as for an implicit session
  message.flags = (message.flags & wire::kFlagGreeted) | wire::kFlagFromEntity;
  if (Worker* const worker = remote_.workers().find(session.number)) ++worker->calls;
  const TurnProtocol::Sender sender = remote_.sender_of(session.number, message);
  if (sender.discarded) return refuse(session, message, Errc::not_ready, kMovedFromWorker);
  if (sender.shard == nullptr) return dispatch(session, message);
  if (sender.cell == nullptr) return dispatch_after_commit(session, message, sender);
  const std::string headers = wire::with_from(message.headers, sender.shard->kind.info->name,
                                              sender.cell->id(), wire::kHeadersBytesMax);
  message.headers = headers;
  if (sender.shard->kind.durable == nullptr) return dispatch(session, message);
  if (const Work* const work = sender.cell->work) {
    for (const std::shared_ptr<Turn>& turn : work->turns) {
      if (turn != work->turns.front() && !turn->concurrent) break;
      if (turn->durable) turn->durable->asked = true;
    }
  }
  dispatch_after_commit(session, message, sender);
}

[[gnu::noinline]] void FrontDispatch::refuse(FrontSession& session, const wire::Message& message,
                                             Errc code, std::string_view text) {
  if (message.kind == wire::Kind::tell) return asks_.refuse(message, code, text);
  sessions_.send_error(session, message.correlation, code, text);
}

[[gnu::noinline]] void FrontDispatch::dispatch_after_commit(FrontSession& session,
                                                            const wire::Message& message,
                                                            const TurnProtocol::Sender& sender) {
  const QueueSize limit =
      message.kind == wire::Kind::tell ? context_.tell_limit() : context_.buffer_limit();
  if (gated_bytes_ >= limit.bytes)
    return refuse(session, message, Errc::overloaded, kCommitBacklog);
  std::string envelope;
  wire::encode(envelope, message);
  gated_bytes_ += envelope.size();
  ++session.gated;
  if (message.kind == wire::Kind::ask) session.uncommitted.emplace(message.correlation.opaque);
  auto send = [this, number = session.number, envelope = std::move(envelope),
               arrived = context_.now - context_.frame_age](bool committed) {
    gated_bytes_ -= envelope.size();
    FrontSession* const worker = sessions_.find(number);
    wire::Message held = wire::own_envelope(envelope).message;
    if (worker == nullptr) {
      if (held.kind != wire::Kind::tell) return;
      held.correlation = {};
      return committed ? keep_tell(held, 0) : asks_.refuse(held, Errc::not_ready, kNotCommitted);
    }
    --worker->gated;
    if (held.kind == wire::Kind::ask &&
        worker->uncommitted.extract(std::string(held.correlation.opaque)).empty())
      return refuse(*worker, held, Errc::cancelled, {});
    if (!committed) return refuse(*worker, held, Errc::not_ready, kNotCommitted);
    dispatch_held(*worker, held, std::chrono::floor<milliseconds>(context_.now - arrived));
  };
  const auto source = sender.cell != nullptr ? OutputSource::of(sender.cell->id()) : sender.source;
  remote_.outputs().after_commit(sender.shard->output, source, std::move(send));
}

// The worker's own timer has been running since it sent the ask.
void FrontDispatch::dispatch_held(FrontSession& session, wire::Message& message,
                                  milliseconds waited) {
  if (message.kind == wire::Kind::ask) {
    const milliseconds left = time_allowed(message) - waited;
    if (left.count() <= 0) {
      context_.count(Count::expired_unstarted);
      return refuse(session, message, Errc::expired, {});
    }
    message.time_left_ms = static_cast<std::uint32_t>(left.count());
  }
  const milliseconds of_other_frame = std::exchange(context_.frame_age, {});
  dispatch(session, message);
  context_.frame_age = of_other_frame;
}

void FrontDispatch::dispatch(FrontSession& session, wire::Message& message) {
  const bool direct = session.wants_table && message.generation.known();
  if (message.kind == wire::Kind::tell) {
    dispatch_tell(session, message, direct ? &moved_ : nullptr);
    if (gauge_.any_after_tell() && !session.implicit) note_pressure(session, message);
  } else {
    dispatch_ask(session, message, direct ? &moved_ : nullptr);
  }
  if (!moved_.entry.generation.known()) return;
  wire::Moved moved = std::exchange(moved_, {});
  if (const NodeInfo* info = links_.info(moved.entry.owner)) moved.front = info->front;
  if (moved.front.empty()) return;
  (void)sessions_.begin(session);
  wire::encode(session.batch, moved);
  sessions_.commit(session);
}

// `moved`: null unless the client routes by the table; filled where it is wrong about the owner.
void FrontDispatch::dispatch_tell(FrontSession& session, wire::Message& message,
                                  wire::Moved* moved) {
  message.correlation = {};
  if (session.implicit && gauge_.any() &&
      gauge_.read(message.type, message.id, PressureGauge::Source::here) == Pressure::overflow) {
    return asks_.refuse(message, Errc::overloaded,
                        "a client without a handshake cannot be slowed; send HELLO first");
  }
  if (moved != nullptr &&
      router_.submit_direct(session.sender, message, kNever, {}, moved) == Router::Direct::taken) {
    return;
  }
  keep_tell(message, session.wants_table ? session.sender : 0);
}

void FrontDispatch::keep_tell(wire::Message& message, std::uint64_t client) {
  Errc outcome = router_.submit_tell(message, client);
  if (outcome == Errc::overloaded) {  // it came on credit, which is held back from now on
    const Raised accepted(context_.accepted);
    outcome = router_.submit_tell(message, client);
  }
  if (outcome != Errc::ok) context_.drop_tell(TellName::of(message), outcome, message.type);
}

void FrontDispatch::dispatch_ask(FrontSession& session, wire::Message& message,
                                 wire::Moved* moved) {
  const milliseconds left = time_allowed(message) - context_.frame_age;
  if (left.count() <= 0) {
    context_.count(Count::expired_unstarted);
    return sessions_.send_error(session, message.correlation, Errc::timeout, {});
  }
  if (session.excused >= kLongAsksMax && session.excused / 16 >= context_.config.client_credit) {
    return refuse(session, message, Errc::overloaded,
                  "this session has too many long asks open; cancel some, or raise client_credit");
  }
  const Time deadline = context_.now + std::min(left, kLongestAsk);
  message.time_left_ms =
      static_cast<std::uint32_t>(left.count());  // the default too, for the owner
  if (message.type == wire::kWatch) [[unlikely]]
    return watchers_.on_ask(session, message);
  const ClientAsk ask{session.number, message.correlation.opaque};
  ++session.in_flight;
  if (moved != nullptr && router_.submit_direct(session.sender, message, deadline, ask, moved) ==
                              Router::Direct::taken) {
    return;
  }
  const std::uint64_t client = session.wants_table ? session.sender : 0;
  const std::uint64_t forwarded = context_.counted(Count::forwarded);
  router_.submit_ask(message, deadline, ask, client);
  if (context_.counted(Count::forwarded) != forwarded) session.relayed.on_sent(context_.now, 1);
}

// --- tells under pressure ---

[[gnu::noinline]] void FrontDispatch::note_pressure(FrontSession& session,
                                                    const wire::Message& message) {
  session.pressed.note(message.type, message.id,
                       gauge_.read(message.type, message.id, PressureGauge::Source::here));
  if (session.pressed.size() > 0) pressed_.insert(session.number);
}

void FrontDispatch::review_all() {
  const bool due = pace_.due(context_.now);
  std::size_t readings = 0;
  std::erase_if(pressed_, [&](std::uint64_t number) {
    FrontSession* const session = sessions_.find(number);
    if (session == nullptr) return true;
    core::PressedTargets& pressed = session->pressed;
    if (due) {
      readings += pressed.size();
      pressed.review([this](std::string_view type, std::string_view id, Pressure before) {
        return gauge_.read(type, id, PressureGauge::Source::here, before);
      });
    }
    if (session->takes_reports && pressed.changed()) {
      std::string envelope;
      wire::encode(envelope, wire::PressureReport{pressed.notices()});
      sessions_.send_raw(number, envelope);
      pressed.reported();
    }
    return pressed.size() == 0;
  });
  if (due) pace_.done(context_.now, readings);
}

// --- asks that wait for room for their replies ---

[[gnu::noinline]] void FrontDispatch::defer(FrontSession& session, std::string_view envelope) {
  session.deferred.push_back({std::string(envelope), context_.now - context_.frame_age});
  session.deferred_bytes += envelope.size();
  waiting_.insert(session.number);
}

void FrontDispatch::resume(FrontSession& session, Resume what) {
  const milliseconds frame_age = context_.frame_age;
  while (!session.deferred.empty()) {
    const FrontSession::Deferred& first = session.deferred.front();
    wire::Envelope envelope = wire::own_envelope(first.envelope);
    wire::Message& message = envelope.message;
    const bool ask = envelope.kind == wire::Kind::ask;
    context_.frame_age = std::chrono::floor<milliseconds>(context_.now - first.arrived);
    if (ask && what == Resume::while_reading && session.backed_up() &&
        context_.frame_age < time_allowed(message))
      break;
    mark_as_from(session, message);
    wire::Fence fence;
    if (envelope.kind == wire::Kind::fence && wire::decode(envelope, fence) == Errc::ok) {
      fence.sender = session.sender;
      fence.reply = {};
      router_.on_client_fence(fence);
    } else if (ask && what == Resume::all && session.backed_up()) {
      refuse(session, message, Errc::overloaded,
             "4 MiB of replies are unread; read them before asking more");
    } else if (ask && session.implicit && session.in_flight >= wire::kImplicitAsksMax) {
      context_.count(Count::over_credit);
      refuse(session, message, Errc::overloaded, kImplicitAsksFull);
    } else if (envelope.kind == wire::Kind::tell || (ask && what != Resume::tells)) {
      dispatch(session, message);
    }
    session.deferred_bytes -= first.envelope.size();
    session.deferred.pop_front();
  }
  context_.frame_age = frame_age;
}

void FrontDispatch::on_closing(FrontSession& session) {
  resume(session, Resume::tells);
}

void FrontDispatch::abandon() {
  for (const std::uint64_t number : std::exchange(waiting_, {})) {
    FrontSession* const session = sessions_.find(number);
    if (session == nullptr) continue;
    std::string frame;
    for (const auto& deferred : std::exchange(session->deferred, {})) frame += deferred.envelope;
    session->deferred_bytes = 0;
    count_lost_tells(context_, frame);
  }
}

void FrontDispatch::resume_all() {
  next_resume_ = context_.now + ReviewPace::kLatest;
  std::erase_if(waiting_, [this](std::uint64_t number) {
    FrontSession* const session = sessions_.find(number);
    if (session != nullptr) resume(*session, Resume::while_reading);
    return session == nullptr || session->deferred.empty();
  });
}

Time FrontDispatch::next_deadline() const {
  Time next = pressed_.empty() ? kNever : context_.now + ReviewPace::kLatest;
  for (const std::uint64_t number : waiting_) {
    const auto found = sessions_.all().find(number);
    if (found == sessions_.all().end() || found->second->deferred.empty()) continue;
    // The flush at the end of the pass may have made room.
    if (!found->second->backed_up()) return context_.now + milliseconds(1);
    next = std::min(next, next_resume_);
  }
  return next;
}

}  // namespace shardbus::runtime
