#include "sim/worker_session.hpp"

#include "sim/frame_text.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::sim {
namespace {

constexpr Duration kHandshakeTimeout = milliseconds(3000);
constexpr Duration kReconnectDelay = milliseconds(20);
constexpr Duration kSendRetry = milliseconds(5);

}  // namespace

WorkerSession::WorkerSession(PeerContext context, wire::Hello hello, Host& host)
    : context_(std::move(context)),
      hello_(std::move(hello)),
      host_(host),
      machine_(context_.position) {
  Random random(context_.seed);
  hello_.role = wire::Role::worker;
  hello_.sender = (random.next() & kMaxWireInteger) | 1U;
  hello_.close = hello_.lifecycle;
  hello_.max_batch = random.chance(0.2) ? 1 : wire::kBatchMax;
  // Often small, so that messages also queue at the node.
  hello_.credit = {random.chance(0.5) ? 8U : 256U, kMaxWireInteger};
  if (context_.workload.worker_slots() && hello_.lifecycle && random.chance(0.9)) {
    slots_ = WorkerSlots(static_cast<std::uint32_t>(random.between(1, 4)));
    hello_.calls = hello_.workers = hello_.slots = true;
    hello_.process.slots = {slots_.size()};
  }
  connect();
}

void WorkerSession::connect() {
  socket_ = context_.front.open(*this, context_.position, machine_);
  after(kHandshakeTimeout, [this] {
    if (!ready_) reconnect(machine_ + 1);
  });
}

void WorkerSession::reconnect(int machine) {
  if (context_.trace && ready_) context_.trace("session ends");
  host_.on_session_end();
  if (socket_ != 0) context_.front.close(std::exchange(socket_, 0));
  ready_ = leaving_ = false;
  consumed_ = 0;
  slots_.clear();
  pings_.clear();
  unsent_.clear();
  machine_ = machine % context_.machines;
  context_.events.after(kReconnectDelay, [this] { connect(); });
}

// A worker must not wait for FIN_ACK before it connects, because its own buffered tells may need it
// at its next node. CLOSE.md allows that at once, and this model does it only if it has to.
void WorkerSession::move_on() {
  if (confirmed_) return;
  socket_ = 0;  // it stays open until DONE
  reconnect(machine_ + 1);
}

void WorkerSession::on_drained_frame(FrontWires::Socket socket, std::string_view frame) {
  for (wire::Envelope one; !frame.empty() && wire::next_envelope(frame, one) == Errc::ok;) {
    if (one.kind != wire::Kind::done) continue;
    std::string goodbye;
    wire::encode_empty(goodbye, wire::Kind::goodbye);
    (void)context_.front.send(socket, goodbye);
    return context_.front.close(socket);
  }
}

void WorkerSession::crash() {
  if (socket_ == 0) return;
  hello_.sender = (hello_.sender + 2) & kMaxWireInteger;  // it is another process
  reconnect(machine_ + 1);
}

void WorkerSession::leave() {
  if (!ready_ || std::exchange(leaving_, true)) return;
  wire::WorkerStop stop;
  if (context_.workload.sticky_workers() && hello_.close)
    stop.time = milliseconds(1 << context_.seed % 12);
  wire::encode_stop(unsent_, stop);
  flush();
}

void WorkerSession::after(Duration delay, std::function<void()> what) {
  context_.events.after(delay, [this, socket = socket_, what = std::move(what)] {
    if (socket == socket_) what();
  });
}

std::unique_ptr<Counter> WorkerSession::make_counter(std::string_view id) {
  return std::make_unique<Counter>(
      context_.workload, id, [this](const Ticket& ticket, std::uint64_t count) {
        context_.ledger.handled_by_worker(node(), established(), ticket, count);
      });
}

Time WorkerSession::deadline_of(const wire::Invoke& invoke) const {
  Time deadline{};
  for (const wire::Call& call : invoke.calls) {
    if (call.time_left_ms == 0) return kNever;
    deadline = std::max(deadline, context_.events.now() + milliseconds(call.time_left_ms));
  }
  return deadline;
}

void WorkerSession::release_slot(std::uint64_t turn) {
  const auto held = slots_.release(turn, context_.events.now());
  if (!held) return;
  send(wire::Completed{{}, {{turn, *held}}});
  after({}, [this] { host_.start_handlers(); });
}

void WorkerSession::consumed() {
  const wire::Credit& window = hello_.credit;
  if (++consumed_ % (window.envelopes / 4) != 0) return;
  send(wire::Credit{consumed_ + window.envelopes, window.bytes});
}

void WorkerSession::send_empty(wire::Kind kind) {
  wire::encode_empty(unsent_, kind);
  flush();
}

void WorkerSession::flush() {
  if (unsent_.empty() || context_.front.send(socket_, unsent_)) return unsent_.clear();
  after(kSendRetry, [this] { flush(); });
}

void WorkerSession::heartbeat() {
  const Time now = context_.events.now();
  if (now - heard_ >= 4 * milliseconds(welcome_.ping_ms)) return reconnect(machine_ + 1);
  pings_.push_back(now);
  send_empty(wire::Kind::ping);
  after(milliseconds(welcome_.worker_lease_ms / 4), [this] { heartbeat(); });
}

void WorkerSession::on_pong() {
  lease_end_ = pings_.at(0) + milliseconds(welcome_.worker_lease_ms);
  pings_.pop_front();
}

void WorkerSession::on_connected(FrontWires::Socket) {
  pings_.push_back(context_.events.now());
  send(hello_);
}

void WorkerSession::on_disconnected(FrontWires::Socket socket) {
  if (socket != socket_) return context_.front.close(socket);
  reconnect(ready_ ? machine_ : machine_ + 1);
}

void WorkerSession::on_frame(FrontWires::Socket socket, std::string_view frame) {
  if (context_.trace) context_.trace("frame: " + frame_text(frame));
  if (socket != socket_) return on_drained_frame(socket, frame);
  heard_ = context_.events.now();
  wire::Envelope envelope;
  while (!frame.empty() && socket == socket_) {
    if (wire::next_envelope(frame, envelope) != Errc::ok) {
      return context_.ledger.fail("a worker received a malformed frame");
    }
    on_envelope(envelope);
  }
  host_.start_handlers();
}

void WorkerSession::on_envelope(const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::welcome:
      welcome_ = decoded<wire::Welcome>(envelope);
      ready_ = true;
      since_ = heard_;
      returns_ = 0;
      if (node() == sent_away_by_) context_.ledger.count("workers_taken_back");
      on_pong();
      return heartbeat();
    case wire::Kind::ping:
      return send_empty(wire::Kind::pong);
    case wire::Kind::pong:
      return on_pong();
    case wire::Kind::no_session:
      return reconnect(machine_);
    case wire::Kind::drain:
      leaving_ = true;
      confirmed_ = false;
      sent_away_by_ = node();
      if (context_.workload.sticky_workers()) returns_ = 3;
      after(std::chrono::seconds(5), [this] { move_on(); });
      return send_empty(wire::Kind::fin);
    case wire::Kind::fin_ack:
      confirmed_ = true;
      return context_.ledger.count("worker_switches");
    case wire::Kind::done:
    case wire::Kind::goodbye:
      send_empty(wire::Kind::goodbye);
      [[fallthrough]];
    case wire::Kind::reject:
      if (returns_ == 0) return reconnect(machine_ + 1);
      --returns_;
      return reconnect(machine_);
    default:
      return host_.on_envelope(envelope);
  }
}

}  // namespace shardbus::sim
