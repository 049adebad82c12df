#include "runtime/net/links.hpp"

#include <algorithm>
#include <iterator>

#include "runtime/net/lost_tells.hpp"
#include "wire/pressure_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kWaitingBytesMax = std::size_t{32} << 20;

}  // namespace

void Links::open(const NodeInfo& node, Time until) {
  if (node.key == context_.self()) return;
  if (Link* const known = find(node.key)) {  // as every message from there asks
    known->until = std::max(known->until, until);
    return;
  }
  Link& link = links_[node.key];
  link.until = until;
  link.node = node;
  link.heard = context_.now;
  context_.wire->open_link(node);
  events_->on_link_opened(node.key);
}

void Links::limit(NodeKey node, Time until) {
  if (Link* link = find(node)) link->until = until;
}

std::vector<std::string> Links::take_unsent(NodeKey node) {
  std::vector<std::string> unsent;
  Link* link = find(node);
  if (link == nullptr) return unsent;
  std::erase_if(link->waiting, [&](Waiting& waiting) {
    if (!is_message(waiting.sort)) return false;
    took_out(*link, waiting);
    unsent.push_back(std::move(waiting.envelope));
    return true;
  });
  return unsent;
}

std::vector<std::string> Links::close(NodeKey node) {
  const auto found = links_.find(node);
  if (found == links_.end()) return {};
  std::vector<std::string> unsent = take_unsent(node);
  drop_frames(found->second);
  context_.wire->close_link(node);
  last_ = nullptr;
  std::erase(dirty_, node);
  links_.erase(found);
  return unsent;
}

std::vector<std::uint64_t> Links::unsent_asks(NodeKey node) const {
  std::vector<std::uint64_t> slots;
  const auto found = links_.find(node);
  if (found == links_.end()) return slots;
  for (const Waiting& waiting : found->second.waiting) {
    if (!is_message(waiting.sort)) continue;
    const wire::Message message = wire::own_envelope(waiting.envelope).message;
    if (message.kind == wire::Kind::ask) slots.push_back(message.correlation.slot);
  }
  return slots;
}

const NodeInfo* Links::info(NodeKey node) const {
  const auto found = links_.find(node);
  return found == links_.end() ? nullptr : &found->second.node;
}

NodeKey Links::find_by_name(std::string_view name) const {
  const Link* best = nullptr;
  for (const auto& [key, link] : links_) {
    if (link.node.name != name) continue;
    // The control plane may have a word for a node that died: such a link goes by itself.
    if (gone_.contains(key)) continue;
    // Whoever only asks to join may have any name: while the member is there, it is the one meant.
    const bool better = best == nullptr || std::pair(link.stays(), link.node.incarnation) >
                                               std::pair(best->stays(), best->node.incarnation);
    if (better) best = &link;
  }
  return best == nullptr ? kNoNode : best->node.key;
}

bool Links::commit(Link& link, std::size_t before, Sort sort) {
  const bool may_go = link.ready() && link.waiting.empty() &&
                      (!counted(sort) || link.credit.covers(link.batch.size() - before));
  if (!may_go) return put_aside(link, before, sort);
  take(link, before, sort);
  return true;
}

void Links::take(Link& link, std::size_t before, Sort sort) {
  if (link.batch.size() > wire::kFrameBytesMax && link.batch_count > 0) {  // one too many
    const std::string last = link.batch.substr(before);
    link.batch.resize(before);
    flush_link(link);
    before = start(link);
    link.batch.append(last);
  }
  if (counted(sort)) link.credit.use(link.batch.size() - before);
  if (sort == Sort::stream) link.streams_end = link.credit.used_bytes() + link.window;
  ++link.sequence;
  ++link.batch_count;
  mark_dirty(link);
  if (link.batch.size() >= wire::kFlushBytes || link.batch_count >= wire::kBatchMax - 1) {
    flush_link(link);
  }
}

QueueSize Links::limit_of(Sort sort) const {
  constexpr std::size_t kReplyShare = 8;  // the handlers have run, so replies get more room
  const std::size_t credit = context_.config.peer_credit;
  if (sort == Sort::accepted) return context_.tell_limit();
  if (sort == Sort::reply) return {SIZE_MAX, kReplyShare * kWaitingBytesMax};
  if (sort == Sort::answer) return {2 * credit, (kReplyShare + 1) * kWaitingBytesMax};
  return {credit, kWaitingBytesMax};
}

bool Links::put_aside(Link& link, std::size_t before, Sort sort) {
  const std::size_t size = link.batch.size() - before;
  Link::Total& total = total_of(link, sort);
  const QueueSize limit = limit_of(sort);
  const bool full = total.number >= limit.messages || total.bytes + size > limit.bytes;
  const bool fits = of_handoff(sort) || !full;
  if (fits) {
    link.waiting.push_back({link.batch.substr(before), sort});
    total.number += sort == Sort::reply ? 0 : 1;
    total.bytes += size;
  }
  pressed_ = pressed_ || is_pressed(link);
  link.batch.resize(before);
  if (link.batch_count == 0) link.batch.clear();
  return fits;
}

void Links::took_out(Link& link, const Waiting& waiting) {
  Link::Total& total = total_of(link, waiting.sort);
  total.number -= waiting.sort == Sort::reply ? 0 : 1;
  total.bytes -= waiting.envelope.size();
}

bool Links::send_raw(NodeKey node, std::string_view envelope) {
  Link* link = find(node);
  if (link == nullptr) return false;
  const std::size_t before = start(*link);
  link->batch.append(envelope);
  return commit(*link, before, Sort::answer);
}

QueueSize Links::streams(NodeKey node) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return {};
  return {found->second.streams.number, found->second.streams.bytes};
}

void Links::send_ack(NodeKey node, std::string_view envelope) {
  Link* link = find(node);
  if (link == nullptr) return;
  const std::size_t before = start(*link);
  link->batch.append(envelope);
  (void)commit(*link, before, Sort::ack);
}

std::vector<NodeInfo> Links::nodes() const {
  std::vector<NodeInfo> all;
  all.reserve(links_.size());
  for (const auto& [key, link] : links_) all.push_back(link.node);
  return all;
}

bool Links::send_control(NodeKey node, const ControlMessage& message) {
  std::string envelope;
  wire::encode(envelope, message);
  return send_raw(node, envelope);
}

void Links::signal(NodeKey node, wire::Kind kind) {
  std::string envelope;
  wire::encode_empty(envelope, kind);
  send_ack(node, envelope);
}

void Links::end_calls(NodeKey node) {
  if (Link* const link = find(node)) link->closing = true;
}

void Links::say_goodbye(NodeKey node) {
  Link* link = find(node);
  if (link == nullptr || std::exchange(link->said_goodbye, true)) return;
  link->closing = true;
  signal(node, wire::Kind::goodbye);
}

std::vector<NodeKey> Links::members() const {
  std::vector<NodeKey> keys;
  for (const auto& [key, link] : links_) {
    if (link.stays()) keys.push_back(key);
  }
  return keys;
}

void Links::flush() {
  for (std::size_t i = 0; i < dirty_.size(); ++i) {
    if (Link* link = find(dirty_[i])) {
      link->dirty = false;
      flush_link(*link);
    }
  }
  dirty_.clear();
}

void Links::flush(NodeKey node) {
  if (Link* link = find(node)) flush_link(*link);
}

void Links::flush_link(Link& link) {
  link.flush(context_.now, [&](std::string_view frame) {
    return context_.wire->send_link(link.node.key, frame);
  });
}

// Sends what waited, as far as the credit goes.
void Links::pump(Link& link) {
  while (!link.waiting.empty() && link.ready()) {
    const Waiting& next = link.waiting.front();
    if (counted(next.sort) && !link.credit.covers(next.envelope.size())) return;
    const std::size_t before = start(link);
    link.batch.append(next.envelope);
    take(link, before, next.sort);
    took_out(link, next);
    link.waiting.pop_front();
  }
}

void Links::greet(Link& link) {
  link.on_hello_sent(context_.now);
  wire::Hello hello;
  hello.cluster = context_.config.cluster;
  hello.role = wire::Role::node;
  hello.node = context_.config.self;
  hello.lifecycle = hello.transfer = hello.pressure = hello.close = true;
  hello.to = link.node.key;
  hello.max_batch = wire::kBatchMax;
  std::string frame;
  wire::encode(frame, hello);
  (void)context_.wire->send_link(link.node.key, frame);
}

void Links::break_session(Link& link) {
  const bool was_ready = link.ready();
  link.on_broken();
  link.session = 0;
  drop_frames(link);
  link.notices.clear();
  if (!was_ready) return;
  context_.count(Count::link_resets);
  events_->on_link_broken(link.node.key);
}

void Links::drop_frames(Link& link) {
  for (const std::string& frame : link.take_frames()) count_lost_tells(context_, frame);
}

void Links::on_connected(NodeKey node) {
  Link* link = find(node);
  if (link == nullptr) return;
  break_session(*link);
  link->heard = context_.now;
  greet(*link);
}

void Links::on_disconnected(NodeKey node) {
  Link* link = find(node);
  if (link == nullptr) return;
  break_session(*link);
  context_.listener->on_link_lost(node);
}

void Links::on_frame(NodeKey node, std::string_view frame) {
  Link* link = find(node);
  if (link == nullptr) return;
  link->heard = context_.now;
  wire::Envelope envelope;
  while (!frame.empty()) {
    if (wire::next_envelope(frame, envelope) != Errc::ok) {
      context_.count(Count::malformed_frames);
      return;
    }
    on_envelope(*link, envelope);
  }
}

void Links::on_envelope(Link& link, const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::welcome: {
      wire::Welcome welcome;
      if (wire::decode(envelope, welcome) == Errc::ok) on_welcome(link, welcome);
      return;
    }
    case wire::Kind::credit: {
      wire::Credit credit;
      if (wire::decode(envelope, credit) == Errc::ok) on_credit(link, credit);
      return;
    }
    case wire::Kind::pressure: {
      wire::PressureReport report;
      if (!link.ready() || wire::decode(envelope, report) != Errc::ok) return;
      link.notices = std::move(report.notices);
      pressed_ = true;
      return;
    }
    case wire::Kind::goodbye:
      link.parted = true;
      return;
    case wire::Kind::no_session:
      // The other side restarted, or the connection was replaced behind our back.
      if (link.greeting()) return;
      if (link.said_goodbye) {
        link.parted = true;
        return;
      }
      break_session(link);
      greet(link);
      return;
    case wire::Kind::reject: {
      wire::Reject reject;
      if (wire::decode(envelope, reject) != Errc::ok) return;
      context_.listener->log(LogLevel::warn, "link.rejected",
                             "node=" + link.node.name + " reason=" +
                                 std::string(error_info(static_cast<Errc>(reject.code)).name) +
                                 " text=" + reject.text);
      link.on_reject(context_.now, milliseconds(reject.retry_after_ms));
      const NodeKey node = link.node.key;
      // Nobody will answer for this incarnation any more.
      if (reject.code == static_cast<std::uint16_t>(Errc::no_such_node)) {
        context_.listener->on_link_lost(node);
      }
      // Or we are what is over: whoever joins in vain has to know, and this refusal is all it gets.
      if (reject.code == static_cast<std::uint16_t>(Errc::stale_incarnation)) {
        context_.listener->on_control(node, JoinRefused{reject.code, reject.text});
      }
      return;
    }
    default:
      return;  // pong, and whatever later versions add
  }
}

void Links::on_credit(Link& link, const wire::Credit& credit) {
  const bool streams = link.granted < link.streams_end || link.streams.bytes > 0;
  if (streams && credit.bytes > link.granted) link.streams_advanced = context_.now;
  link.granted = std::max(link.granted, credit.bytes);
  link.credit.grant(credit.envelopes, credit.bytes);
  pump(link);
}

void Links::on_welcome(Link& link, const wire::Welcome& welcome) {
  if (!link.greeting()) return;
  if (welcome.node.key != link.node.key) {
    // Another incarnation took the address: nobody will answer for this one any more.
    context_.listener->on_link_lost(link.node.key);
    return;
  }
  link.on_welcome(welcome.credit.envelopes, welcome.credit.bytes);
  link.session = welcome.session;
  link.lacks_lifecycle = !welcome.lifecycle;
  link.transfers = welcome.transfer;
  link.closes = welcome.close;
  link.window = link.granted = link.streams_end = welcome.credit.bytes;
  link.sequence = 0;
  const NodeKey node = link.node.key;
  // Streams start again ahead of their newer items that waited here: behind a gap the receiver
  // would take the newer ones for all there is.
  std::deque<Waiting> waited = std::exchange(link.waiting, {});
  events_->resend_streams(node);
  std::move(waited.begin(), waited.end(), std::back_inserter(link.waiting));
  pump(link);
  events_->on_link_ready(node);
  if (link.said_goodbye) signal(node, wire::Kind::goodbye);  // the older session may have lost it
}

void Links::tick() {
  std::vector<NodeKey> over;
  pressed_ =
      std::ranges::any_of(links_, [this](const auto& one) { return is_pressed(one.second); });
  for (auto& [key, link] : links_) {
    tick(link);
    if (link.until <= context_.now) over.push_back(key);
  }
  for (const NodeKey node : over) {
    events_->on_way_lost(node, close(node));
  }
}

void Links::tick(Link& link) {
  if (!link.blocked.empty()) flush_link(link);
  if (link.hello_due(context_.now)) greet(link);
  if (!link.ready()) return;
  // In its place in the order: a ping that overtakes what waits in the batch leaves a gap there.
  if (!link.said_goodbye && link.blocked.empty() &&
      context_.now >= link.ping_at(context_.config.ping_interval)) {
    const std::size_t before = start(link);
    wire::encode_empty(link.batch, wire::Kind::ping);
    take(link, before, Sort::answer);
    link.pinged = context_.now;
  }
  if (context_.now < link.silent_at(context_.config.ping_interval)) return;
  link.heard = context_.now;
  context_.rare.hit(Mark::link_silent);
  break_session(link);
  context_.wire->close_link(link.node.key);
  context_.wire->open_link(link.node);
  context_.listener->on_link_lost(link.node.key);
}

Time Links::next_deadline() const {
  Time next = kNever;
  for (const auto& [key, link] : links_) {
    next = std::min({next, link.retry_at(context_.now), link.until});
    if (!link.ready()) continue;
    next = std::min({next, link.ping_at(context_.config.ping_interval),
                     link.silent_at(context_.config.ping_interval)});
  }
  return next;
}

Pressure Links::own_pressure(const Link& link) const {
  const QueueSize size{link.bounded.number + link.accepted.number,
                       link.bounded.bytes + link.accepted.bytes};
  const QueueSize limit = limit_of(Sort::message);
  if (!size.reaches_half_of(limit)) return Pressure::none;
  return std::max(Pressure::slow, pressure_of(size, limit));
}

bool Links::is_pressed(const Link& link) const {
  return !link.notices.empty() || link.bounded.bytes >= kBehindBytes ||
         own_pressure(link) != Pressure::none ||
         QueueSize{link.streams.number, link.streams.bytes}.reaches_half_of(
             context_.buffer_limit());
}

Pressure Links::pressure(NodeKey node, std::string_view type, std::string_view id,
                         Reports reports) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return Pressure::none;
  Pressure level = own_pressure(found->second);
  for (const PressureNotice& notice : found->second.notices) {
    const bool applies = notice.id.has_value() ? *notice.id == id : reports == Reports::all;
    if (applies && notice.type == type) level = std::max(level, notice.level);
  }
  return level;
}

bool Links::holds_replies(NodeKey node, std::uint32_t client) const {
  const auto found = links_.find(node);
  if (found == links_.end() || client == 0) return false;
  const Link& link = found->second;
  return (link.bounded.bytes >= kBehindBytes && link.waiting.back().sort == Sort::reply) ||
         std::ranges::any_of(link.notices, [client](const PressureNotice& notice) {
           return notice.type == wire::kClientNotice && notice.id == std::to_string(client);
         });
}

bool Links::any_full() const {
  const auto is_full = [](const PressureNotice& notice) { return notice.level >= Pressure::full; };
  return pressed_ && std::ranges::any_of(links_, [&](const auto& entry) {
           return own_pressure(entry.second) >= Pressure::full ||
                  std::ranges::any_of(entry.second.notices, is_full);
         });
}

std::size_t Links::waiting() const {
  std::size_t total = 0;
  for (const auto& [key, link] : links_) total += link.bounded.number;
  return total;
}

std::size_t Links::waiting_accepted() const {
  std::size_t total = 0;
  for (const auto& [key, link] : links_) total += link.accepted.number;
  return total;
}

std::size_t Links::waiting_streams() const {
  std::size_t total = 0;
  for (const auto& [key, link] : links_) {
    total += link.waiting.size() - link.bounded.number - link.accepted.number;
  }
  return total;
}

std::size_t Links::stream_bytes() const {
  std::size_t total = 0;
  for (const auto& [key, link] : links_) total += link.streams.bytes;
  return total;
}

}  // namespace shardbus::runtime
