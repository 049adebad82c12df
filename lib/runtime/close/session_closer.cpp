#include "runtime/close/session_closer.hpp"

#include "wire/pressure_codec.hpp"

namespace shardbus::runtime {
namespace {

using core::CloseStep;

// The messages of workers have no tag, so they all share this one.
constexpr std::uint32_t kWorkersTag = 1;

std::uint32_t tag_of(const FrontSession& session) {
  return session.role == wire::Role::worker ? kWorkersTag : session.tag;
}

bool has_routed_all(const FrontSession& session) {
  return session.closing.step() >= CloseStep::fin && session.deferred.empty() && session.gated == 0;
}

}  // namespace

std::set<std::uint32_t> SessionCloser::buffered_tags(bool only_tells) const {
  constexpr std::uint32_t kFromWorker = wire::kFlagGreeted | wire::kFlagFromEntity;
  std::set<std::uint32_t> tags;
  for (const wire::Message& message : held_.messages()) {
    if (only_tells && message.kind != wire::Kind::tell) continue;
    tags.insert(message.flags == kFromWorker ? kWorkersTag : wire::client_tag(message.flags));
  }
  return tags;
}

void SessionCloser::drain(DrainScope scope, const Standing& standing,
                          const std::set<std::uint64_t>& needed) {
  if (!sessions_.widen(scope) && !put_off_) return;
  put_off_ = false;
  // All calls of a drained client would wait for its buffered one, so it is served while it can be.
  // An ask is refused within seconds, and does not prolong the stop.
  std::set<std::uint32_t> buffered;
  if (standing.gets_owners()) buffered = buffered_tags(standing.handed_over);
  for (const auto& [number, session] : sessions_.all()) {
    if (!session->close || session->closing.begun() || session->drained_in > sessions_.scope())
      continue;
    if (buffered.contains(tag_of(*session)) || needed.contains(number)) {
      put_off_ = true;
    } else {
      sessions_.drain(*session);
    }
  }
}

bool SessionCloser::calls_ended() const {
  return std::ranges::all_of(sessions_.closing(),
                             [](const auto& one) { return has_routed_all(*one.second); });
}

void SessionCloser::request_barrier() {
  std::optional<std::set<std::uint32_t>> buffered;
  std::set<std::uint64_t> ready;
  for (const auto& [number, session] : sessions_.closing()) {
    if (session->barrier != 0 || !has_routed_all(*session)) continue;
    if (!buffered) buffered = buffered_tags();
    if (buffered->contains(tag_of(*session))) continue;
    session->barrier = barrier_.request();
    ready.insert(number);
  }
  if (!ready.empty()) watchers_.wake(ready);
}

// The barrier comes last, so that the watches which it wakes are answered before FIN_ACK.
void SessionCloser::tick() {
  if (sessions_.closing().empty()) return;
  // The calls that a lost link had not sent take a new route, which no fence has followed.
  const bool rerouted = std::exchange(put_backs_, held_.put_backs()) != held_.put_backs();
  for (const auto& [number, session] : sessions_.closing()) {
    core::LeavingEnd& end = session->closing;
    if (rerouted && end.step() == CloseStep::fin) session->barrier = 0;
    if (end.step() == CloseStep::fin && session->barrier != 0 &&
        barrier_.passed(session->barrier)) {
      end.confirm();
      sessions_.signal(*session, wire::Kind::fin_ack);
    }
    if (end.step() == CloseStep::fin_ack && session->in_flight == 0) {
      end.finish();
      sessions_.signal(*session, wire::Kind::done);
    }
  }
  request_barrier();
  barrier_.tick();
}

}  // namespace shardbus::runtime
