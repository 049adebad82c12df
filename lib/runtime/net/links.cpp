#include "runtime/net/links.hpp"

#include <algorithm>

#include "wire/pressure_codec.hpp"

namespace shardbus::runtime {

void Links::open(const NodeInfo& node, Time until) {
  if (node.key == context_.self()) return;
  if (Link* const known = find(node.key)) {  // as every message from there asks
    known->until = std::max(known->until, until);
    return;
  }
  links_.try_emplace(node.key, context_, shared_, node).first->second.until = until;
  context_.wire->open_link(node);
  shared_.events->on_link_opened(node.key);
}

std::vector<std::string> Links::close(NodeKey node) {
  const auto found = links_.find(node);
  if (found == links_.end()) return {};
  std::vector<std::string> unsent = found->second.take_unsent();
  found->second.drop_frames();
  context_.wire->close_link(node);
  last_ = nullptr;
  std::erase(shared_.dirty, node);
  links_.erase(found);
  return unsent;
}

const NodeInfo* Links::info(NodeKey node) const {
  const auto found = links_.find(node);
  return found == links_.end() ? nullptr : &found->second.node();
}

NodeKey Links::find_by_name(std::string_view name) const {
  const Link* best = nullptr;
  for (const auto& [key, link] : links_) {
    if (link.node().name != name) continue;
    // The control plane may have a word for a node that died: such a link goes by itself.
    if (gone_.contains(key)) continue;
    // Whoever only asks to join may have any name: while the member is there, it is the one meant.
    const bool better = best == nullptr || std::pair(link.stays(), link.node().incarnation) >
                                               std::pair(best->stays(), best->node().incarnation);
    if (better) best = &link;
  }
  return best == nullptr ? kNoNode : best->node().key;
}

std::vector<NodeInfo> Links::nodes() const {
  std::vector<NodeInfo> all;
  all.reserve(links_.size());
  for (const auto& [key, link] : links_) all.push_back(link.node());
  return all;
}

bool Links::send_control(NodeKey node, const ControlMessage& message) {
  std::string envelope;
  wire::encode(envelope, message);
  return send_raw(node, envelope);
}

std::vector<NodeKey> Links::members() const {
  std::vector<NodeKey> keys;
  for (const auto& [key, link] : links_) {
    if (link.stays()) keys.push_back(key);
  }
  return keys;
}

void Links::flush() {
  for (std::size_t i = 0; i < shared_.dirty.size(); ++i) {
    if (Link* link = find(shared_.dirty[i])) link->end_pass();
  }
  shared_.dirty.clear();
}

void Links::flush(NodeKey node) {
  if (Link* link = find(node)) link->flush();
}

void Links::tick() {
  std::vector<NodeKey> over;
  shared_.pressed = std::ranges::any_of(links_, [](const auto& one) {
    return !one.second.notices().empty() || one.second.queue().is_pressed();
  });
  for (auto& [key, link] : links_) {
    link.tick();
    if (link.until <= context_.now) over.push_back(key);
  }
  for (const NodeKey node : over) {
    shared_.events->on_way_lost(node, close(node));
  }
}

Pressure Links::pressure(NodeKey node, std::string_view type, std::string_view id,
                         Reports reports) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return Pressure::none;
  Pressure level = found->second.queue().pressure();
  for (const PressureNotice& notice : found->second.notices()) {
    const bool applies = notice.id.has_value() ? *notice.id == id : reports == Reports::all;
    if (applies && notice.type == type) level = std::max(level, notice.level);
  }
  return level;
}

bool Links::holds_replies(NodeKey node, std::uint32_t client) const {
  const auto found = links_.find(node);
  if (found == links_.end() || client == 0) return false;
  const Link& link = found->second;
  return link.queue().holds_replies() ||
         std::ranges::any_of(link.notices(), [client](const PressureNotice& notice) {
           return notice.type == wire::kClientNotice && notice.id == std::to_string(client);
         });
}

bool Links::any_full() const {
  const auto is_full = [](const PressureNotice& notice) { return notice.level >= Pressure::full; };
  return shared_.pressed && std::ranges::any_of(links_, [&](const auto& entry) {
           return entry.second.queue().pressure() >= Pressure::full ||
                  std::ranges::any_of(entry.second.notices(), is_full);
         });
}

std::vector<std::uint64_t> Links::unsent_asks(NodeKey node) const {
  return knows(node) ? links_.at(node).queue().ask_slots() : std::vector<std::uint64_t>();
}

QueueSize Links::streams(NodeKey node) const {
  return knows(node) ? links_.at(node).queue().totals().streams : QueueSize{};
}

Links::Backlog Links::backlog() const {
  Backlog all;
  for (const auto& [key, link] : links_) {
    const LinkQueue::Totals& one = link.queue().totals();
    all.bounded += one.bounded.messages;
    all.accepted += one.accepted.messages;
    all.others += link.queue().items().size() - one.bounded.messages - one.accepted.messages;
    all.stream_bytes += one.streams.bytes;
  }
  return all;
}

Time Links::next_deadline() const {
  Time next = kNever;
  for (const auto& [key, link] : links_) next = std::min({next, link.next_deadline(), link.until});
  return next;
}

}  // namespace shardbus::runtime
