#include "runtime/net/peer_link.hpp"

#include "runtime/net/lost_tells.hpp"
#include "wire/pressure_codec.hpp"

namespace shardbus::runtime {

[[gnu::noinline]] bool PeerLink::put_aside(std::size_t before, Sort sort) {
  const bool fits = queue_.push(std::string_view(batch).substr(before), sort);
  shared_.pressed = shared_.pressed || queue_.is_pressed();
  batch.resize(batch_count == 0 ? 0 : before);
  return fits;
}

void PeerLink::signal(wire::Kind kind) {
  send(Sort::ack, [kind](std::string& out) { wire::encode_empty(out, kind); });
}

void PeerLink::say_goodbye() {
  end_calls();
  if (!std::exchange(said_goodbye_, true)) signal(wire::Kind::goodbye);
}

bool PeerLink::commit(std::size_t before, Sort sort) {
  const bool may_go = ready() && queue_.items().empty() &&
                      (!LinkQueue::counted(sort) || credit.covers(batch.size() - before));
  if (!may_go) return put_aside(before, sort);
  take(before, sort);
  return true;
}

void PeerLink::take(std::size_t before, Sort sort) {
  if (batch.size() > wire::kFrameBytesMax && batch_count > 0) {  // one too many
    const std::string last = batch.substr(before);
    batch.resize(before);
    flush();
    before = start();
    batch.append(last);
  }
  if (LinkQueue::counted(sort)) credit.use(batch.size() - before);
  if (sort == Sort::stream) streams_end_ = credit.used_bytes() + window_;
  ++sequence_;
  ++batch_count;
  if (!std::exchange(dirty_, true)) shared_.dirty.push_back(node_.key);
  if (batch.size() >= wire::kFlushBytes || batch_count >= wire::kBatchMax - 1) {
    flush();
  }
}

[[gnu::noinline]] void PeerLink::flush() {
  OutboundSession::flush(context_.now, [&](std::string_view frame) {
    return context_.wire->send_link(node_.key, frame);
  });
}

// Sends what waited, as far as the credit goes.
void PeerLink::pump() {
  while (!queue_.items().empty() && ready()) {
    const LinkQueue::Item& next = queue_.items().front();
    if (LinkQueue::counted(next.sort) && !credit.covers(next.envelope.size())) return;
    const std::optional<LinkQueue::Item> item = queue_.pop();
    if (!item) continue;  // its asker's timer ends it
    const std::size_t before = start();
    batch.append(item->envelope);
    take(before, item->sort);
  }
}

void PeerLink::greet() {
  on_hello_sent(context_.now);
  wire::Hello hello;
  hello.cluster = context_.config.cluster;
  hello.role = wire::Role::node;
  hello.node = context_.config.self;
  hello.lifecycle = hello.transfer = hello.pressure = hello.close = true;
  hello.to = node_.key;
  hello.max_batch = wire::kBatchMax;
  std::string frame;
  wire::encode(frame, hello);
  (void)context_.wire->send_link(node_.key, frame);
}

void PeerLink::break_session() {
  const bool was_ready = ready();
  on_broken();
  session_ = 0;
  drop_frames();
  notices_.clear();
  if (!was_ready) return;
  context_.count(Count::link_resets);
  shared_.events->on_link_broken(node_.key);
}

void PeerLink::drop_frames() {
  for (const std::string& frame : take_frames()) count_lost_tells(context_, frame);
}

void PeerLink::on_connected() {
  break_session();
  heard = context_.now;
  greet();
}

void PeerLink::on_disconnected() {
  break_session();
  context_.listener->on_link_lost(node_.key);
}

void PeerLink::on_frame(std::string_view frame) {
  heard = context_.now;
  wire::Envelope envelope;
  while (!frame.empty()) {
    if (wire::next_envelope(frame, envelope) != Errc::ok) {
      context_.count(Count::malformed_frames);
      return;
    }
    on_envelope(envelope);
  }
}

void PeerLink::on_envelope(const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::welcome: {
      wire::Welcome welcome;
      if (wire::decode(envelope, welcome) == Errc::ok) on_welcome(welcome);
      return;
    }
    case wire::Kind::credit: {
      wire::Credit grant;
      if (wire::decode(envelope, grant) == Errc::ok) on_credit(grant);
      return;
    }
    case wire::Kind::pressure: {
      wire::PressureReport report;
      if (!ready() || wire::decode(envelope, report) != Errc::ok) return;
      notices_ = std::move(report.notices);
      shared_.pressed = true;
      return;
    }
    case wire::Kind::goodbye:
      parted_ = true;
      return;
    case wire::Kind::no_session:
      // The other side restarted, or the connection was replaced behind our back.
      if (greeting()) return;
      if (said_goodbye_ || parted_) {
        parted_ = true;
        return;
      }
      break_session();
      greet();
      return;
    case wire::Kind::reject: {
      wire::Reject reject;
      if (wire::decode(envelope, reject) != Errc::ok) return;
      context_.listener->log(LogLevel::warn, "link.rejected",
                             "node=" + node_.name + " reason=" +
                                 std::string(error_info(static_cast<Errc>(reject.code)).name) +
                                 " text=" + reject.text);
      on_reject(context_.now, milliseconds(reject.retry_after_ms));
      // Nobody will answer for this incarnation any more.
      if (reject.code == static_cast<std::uint16_t>(Errc::no_such_node)) {
        context_.listener->on_link_lost(node_.key);
      }
      // Or we are what is over: whoever joins in vain has to know, and this refusal is all it gets.
      if (reject.code == static_cast<std::uint16_t>(Errc::stale_incarnation)) {
        context_.listener->on_control(node_.key, JoinRefused{reject.code, reject.text});
      }
      return;
    }
    default:
      return;  // pong, and whatever later versions add
  }
}

void PeerLink::on_credit(const wire::Credit& grant) {
  const bool streams = granted_ < streams_end_ || queue_.totals().streams.bytes > 0;
  if (streams && grant.bytes > granted_) streams_advanced_ = context_.now;
  granted_ = std::max(granted_, grant.bytes);
  credit.grant(grant.envelopes, grant.bytes);
  pump();
}

void PeerLink::on_welcome(const wire::Welcome& welcome) {
  if (!greeting()) return;
  if (welcome.node.key != node_.key) {
    // Another incarnation took the address: nobody will answer for this one any more.
    context_.listener->on_link_lost(node_.key);
    return;
  }
  OutboundSession::on_welcome(welcome.credit.envelopes, welcome.credit.bytes);
  session_ = welcome.session;
  ++handshakes_;
  features_ = {welcome.lifecycle, welcome.transfer, welcome.close};
  context_.durable_types.presume(welcome.durable_types);
  window_ = granted_ = streams_end_ = welcome.credit.bytes;
  sequence_ = 0;
  // Streams start again ahead of their newer items that waited here: behind a gap the receiver
  // would take the newer ones for all there is.
  queue_.overtake([this] { shared_.events->resend_streams(node_.key); });
  pump();
  shared_.events->on_link_ready(node_.key);
  if (said_goodbye_) signal(wire::Kind::goodbye);  // the older session may have lost it
}

void PeerLink::tick() {
  if (!blocked.empty()) flush();
  if (hello_due(context_.now)) greet();
  if (!ready()) return;
  // In its place in the order: a ping that overtakes what waits in the batch leaves a gap there.
  if (!said_goodbye_ && blocked.empty() && context_.now >= ping_at(context_.config.ping_interval)) {
    const std::size_t before = start();
    wire::encode_empty(batch, wire::Kind::ping);
    take(before, Sort::answer);
    pinged = context_.now;
  }
  if (context_.now < silent_at(context_.config.ping_interval)) return;
  heard = context_.now;
  context_.rare.hit(Mark::link_silent);
  break_session();
  context_.wire->close_link(node_.key);
  context_.wire->open_link(node_);
  context_.listener->on_link_lost(node_.key);
}

Time PeerLink::next_deadline() const {
  const Duration interval = context_.config.ping_interval;
  const Time retry = retry_at(context_.now);
  return ready() ? std::min({retry, ping_at(interval), silent_at(interval)}) : retry;
}

}  // namespace shardbus::runtime
