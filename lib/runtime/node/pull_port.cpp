#include "runtime/node/pull_port.hpp"

#include "transport/threads.hpp"
#include "transport/validate.hpp"

namespace shardbus::runtime {
namespace {

using PushedFrames = transport::PullHandler::Frames;

// Of all senders together. Beyond it, none is read.
constexpr QueueSize kPushedMax{262144, std::size_t{64} << 20};

Outgoing pushed_tell(const PushedFrames& frames) {
  return {frames[0], frames[1], frames[2], frames[3]};
}

std::size_t pushed_bytes(const PushedFrames& frames) {
  return frames[0].size() + frames[1].size() + frames[2].size() + frames[3].size();
}

// Empty if it is a tell.
std::string pushed_fault(const PushedFrames& frames, std::size_t count) {
  if (count != frames.size())
    return "it has " + std::to_string(count) + " frames; send 4: type, id, method and payload";
  const Outgoing tell = pushed_tell(frames);
  if (const transport::Fault fault = transport::fault_of(tell); fault != transport::Fault::none)
    return transport::explain(fault, tell).text();
  if (!tell.type.starts_with('$') && !tell.method.starts_with('$')) return {};
  return frames[0] + "." + frames[2] + " is reserved; call it through a client";
}

const char* reason_of_ending(transport::TcpRelay::Ending how) {
  using Ending = transport::TcpRelay::Ending;
  if (how == Ending::no_room) return "the port is full; raise sessions or the limit of open files";
  if (how == Ending::too_long) return "it sent 4 MiB without ending a message; send up to 1 MB";
  if (how == Ending::given_up) return "it fell silent during the stop; stop the senders first";
  return "its handshake failed, its key was removed or it broke the protocol; use a PUSH socket "
         "with the right keys, and frames of up to 1 MB";
}

}  // namespace

void PullPort::start(Link& link) {
  thread_ = transport::start_thread("sb-pull", [this, &link] { loop(link); });
}

// It polls for room, which may appear in any of several queues, on this node or another.
void PullPort::loop(Link& link) {
  constexpr int kIdleMs = 100, kLongestRetryMs = 8;
  for (int retry_ms = 0; !stopping_ && !drained_;) {
    const bool reads = !QueueSize{queued_, queued_bytes_}.reaches(kPushedMax);
    socket_->receive(*this, wakeup_, waiting_.empty() ? kIdleMs : retry_ms, reads);
    std::size_t moved = 0;
    if (!waiting_.empty()) link.run_and_wait([&](DataPlane& plane) { moved = submit(plane); });
    retry_ms = moved > 0 ? 0 : std::min(retry_ms + 1, kLongestRetryMs);
    if (!finishing_) continue;
    socket_->connections().wind_down(transport::now(), patience_);
    drained_ = waiting_.empty() && socket_->connections().empty();
  }
}

void PullPort::on_message(const transport::Pusher& from, Frames frames, std::size_t count) {
  if (const std::string fault = pushed_fault(frames, count); !fault.empty()) {
    ++bad_;
    return log_.write(LogLevel::warn, "pull.bad_message",
                      "address=" + from.address + " reason=" + fault);
  }
  std::shared_ptr<Sender>& sender = connected_[from.alias];
  if (sender == nullptr || sender->key != from.key)
    sender = std::make_shared<Sender>(Sender{from.alias, from.key});
  if (sender->queue.empty()) waiting_.push_back(sender);
  ++queued_;
  queued_bytes_ += pushed_bytes(frames);
  sender->queue.push_back(std::move(frames));
}

void PullPort::on_ended(const transport::TcpRelay::Ended& connection) {
  connected_.erase(connection.alias);
  if (connection.how == transport::TcpRelay::Ending::orderly) return;
  if (connection.how == transport::TcpRelay::Ending::given_up) gave_up_ = true;
  ++disconnects_;
  log_.write(LogLevel::warn, "pull.disconnected",
             "address=" + connection.peer + " reason=" + reason_of_ending(connection.how));
}

std::size_t PullPort::submit(DataPlane& plane) {
  constexpr std::size_t kPerPass = 4096;
  plane.look(transport::now());
  std::size_t moved = 0;
  for (std::size_t left = waiting_.size(); left > 0 && moved < kPerPass && !plane.held(); --left) {
    std::shared_ptr<Sender> sender = std::move(waiting_.front());
    waiting_.pop_front();
    moved += submit(plane, *sender);
    if (sender->queue.empty()) {
      socket_->connections().pause(sender->alias, false);
    } else {
      waiting_.push_back(std::move(sender));
    }
  }
  for (const auto& sender : waiting_) socket_->connections().pause(sender->alias, true);
  return moved;
}

// A node that leaves takes all that it has room for, because the rest would be lost.
std::size_t PullPort::submit(DataPlane& plane, Sender& sender) {
  constexpr std::size_t kPerTurn = 1024;
  DataContext& context = plane.parts().context;
  FrontAccess& access = plane.front().access();
  const auto& policy = context.config.policy;
  const auto rights = policy == nullptr ? nullptr : policy->find(sender.key);
  const bool revoked = policy != nullptr && rights == nullptr;
  if (revoked) socket_->connections().cut(sender.alias);
  sender.rate = finishing_ ? nullptr : access.rate_of(rights.get(), sender.rate);
  const Pressure limit = finishing_ ? Pressure::full : Pressure::slow;
  std::size_t moved = 0;
  for (; moved < kPerTurn && !sender.queue.empty(); ++moved) {
    const Outgoing tell = pushed_tell(sender.queue.front());
    if (revoked) {
      context.drop_tell(TellName::of(tell), Errc::not_authorised,
                        "the key of a PUSH socket was revoked");
    } else if (rights != nullptr && !rights->may_send(tell.type, tell.method)) {
      access.note_denial(*rights, access::why_denied(tell.type, tell.method));
      context.count_dropped_tell(Errc::not_authorised);
    } else {
      if (plane.parts().gauge.read(tell.type, tell.id, PressureGauge::Source::here) >= limit) break;
      if (sender.rate != nullptr && !sender.rate->take(context.now)) break;
      (void)plane.take_tell(tell);
      ++told_;
    }
    --queued_;
    queued_bytes_ -= pushed_bytes(sender.queue.front());
    sender.queue.pop_front();
  }
  return moved;
}

// A sender that is gone must leave time for the rest of the stop.
void PullPort::finish(Time deadline) {
  patience_ = (deadline - transport::now()) / 3;
  finishing_ = true;
  wakeup_.signal();
}

void PullPort::stop() {
  stopping_ = true;
  wakeup_.signal();
  const std::lock_guard lock(joining_);
  if (thread_.joinable()) thread_.join();
  socket_.reset();
}

void PullPort::add_counters(std::map<std::string, std::uint64_t>& counters) const {
  counters["pull_messages"] = told_;
  counters["pull_bad_messages"] = bad_;
  counters["pull_disconnects"] = disconnects_;
  counters["pull_waiting"] = queued_;
  counters["pull_waiting_bytes"] = queued_bytes_;
}

}  // namespace shardbus::runtime
