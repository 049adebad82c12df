// Outbound sessions: one per remote node, over a DEALER. Everything that this node sends to another
// goes through here, in one order.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/model/gone_nodes.hpp"
#include "base/time.hpp"
#include "runtime/net/peer_link.hpp"
#include "runtime/shared/context.hpp"
#include "wire/codec.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {

class Links {
 public:
  explicit Links(DataContext& context) : context_(context) {}
  void set_events(LinkEvents& events) { shared_.events = &events; }
  [[nodiscard]] GoneNodes& gone() { return gone_; }
  // Those of them that completed the acknowledged close.
  [[nodiscard]] GoneNodes& closed() { return closed_; }
  // The node must be known.
  [[nodiscard]] PeerLink& at(NodeKey node) { return links_.at(node); }
  // Whether its WELCOME came without that feature.
  [[nodiscard]] bool lacks_lifecycle(NodeKey node) {
    const Link* const link = find(node);
    return link != nullptr && link->features() && !link->features()->lifecycle;
  }
  // Whether its WELCOME had the `transfer` feature; nothing before the first.
  [[nodiscard]] std::optional<bool> transfers(NodeKey node) {
    const Link* const link = find(node);
    if (link == nullptr || !link->features()) return std::nullopt;
    return link->features()->transfer;
  }
  [[nodiscard]] bool is_ready(NodeKey node) {
    const Link* const link = find(node);
    return link != nullptr && link->ready();
  }
  // When its credit last showed that stream items, or what is ahead of them, are arriving.
  [[nodiscard]] Time streams_advanced(NodeKey node) {
    const Link* const link = find(node);
    return link == nullptr ? Time{} : link->streams_advanced();
  }

  // Until then, or longer if it is open for longer already; kNever: until closed.
  void open(const NodeInfo& node, Time until);
  // For a few envelopes only: the link goes again by itself, unless `open` claims it.
  void reach(const NodeInfo& node) { open(node, context_.now + kPassing); }
  void let_go(NodeKey node) {
    if (Link* const link = find(node)) link->until = context_.now + kPassing;
  }
  // Forgets the link. Returns the messages that still waited to be sent, oldest first; the caller
  // sends them another way, and ends the asks that had gone out.
  [[nodiscard]] std::vector<std::string> close(NodeKey node);
  // The asks among the messages that still wait to be sent, by slot.
  [[nodiscard]] std::vector<std::uint64_t> unsent_asks(NodeKey node) const;
  [[nodiscard]] bool knows(NodeKey node) const { return links_.contains(node); }
  // Whether envelopes may go there at all, now or once its session stands.
  [[nodiscard]] bool takes(NodeKey node) {
    const Link* const link = find(node);
    return link != nullptr && !link->closing();
  }
  [[nodiscard]] const NodeInfo* info(NodeKey node) const;
  // Of nodes that are not gone: a member before whoever is merely reached, then the newest.
  [[nodiscard]] NodeKey find_by_name(std::string_view name) const;

  // Appends one encoded application envelope. False: no such link, or its buffer is full.
  template <class E>
  bool send(NodeKey node, const E& envelope) {
    Link* link = find(node);
    if (link == nullptr) return false;
    // Whoever leaves may still have asks and fences here when we have nothing more to ask of it.
    if (link->closing() && std::is_same_v<E, wire::Message>) return false;
    // Whoever counts more than the other side does runs dry in the end: routing kinds are free.
    const Sort sort = !std::is_same_v<E, wire::Message>
                          ? (std::is_same_v<E, wire::Reply> ? Sort::reply : Sort::answer)
                      : context_.accepted ? Sort::accepted
                                          : Sort::message;
    return link->send(sort, [&envelope](std::string& out) { wire::encode(out, envelope); });
  }
  // The same for an answer that is already encoded.
  bool send_raw(NodeKey node, std::string_view envelope) {
    return append(node, envelope, Sort::answer);
  }
  // What waits of handoff streams.
  [[nodiscard]] QueueSize streams(NodeKey node) const;
  // An item of a handoff stream: bounded by what the shard had, so it is never refused for size.
  // `write` appends it to the string that it is called with.
  template <class Write>
  void send_stream(NodeKey node, Write write) {
    if (Link* const link = find(node)) link->send(Sort::stream, write);
  }
  // The acknowledgement of one: without it the old owner would wait for ever.
  void send_ack(NodeKey node, std::string_view envelope) { append(node, envelope, Sort::ack); }
  bool send_control(NodeKey node, const ControlMessage& message);
  [[nodiscard]] std::vector<NodeInfo> nodes() const;

  void flush();
  void flush(NodeKey node);
  [[nodiscard]] std::vector<NodeKey> members() const;
  // Whether the link was opened to stay: to a member.
  [[nodiscard]] bool stays(NodeKey node) const {
    const auto found = links_.find(node);
    return found != links_.end() && found->second.stays();
  }

  // --- events of the transport ---
  void on_connected(NodeKey node) {
    if (Link* const link = find(node)) link->on_connected();
  }
  void on_disconnected(NodeKey node) {
    if (Link* const link = find(node)) link->on_disconnected();
  }
  void on_frame(NodeKey node, std::string_view frame) {
    if (Link* const link = find(node)) link->on_frame(frame);
  }

  void tick();
  [[nodiscard]] Time next_deadline() const;
  // On a message that goes to `node`: from what waits for the link, and what the node has reported.
  enum class Reports : std::uint8_t { all, of_entities };
  [[nodiscard]] Pressure pressure(NodeKey node, std::string_view type, std::string_view id,
                                  Reports reports) const;
  // False: there is none on any link.
  [[nodiscard]] bool pressed() const { return shared_.pressed; }
  // Whether replies wait for the link, or its node has reported that they wait for this client.
  [[nodiscard]] bool is_behind(NodeKey node, std::uint32_t client) const {
    return shared_.pressed && holds_replies(node, client);
  }
  [[nodiscard]] bool any_full() const;
  // The envelopes that wait on all links; see LinkQueue::Sort.
  struct Backlog {
    std::size_t bounded = 0, accepted = 0, others = 0, stream_bytes = 0;
  };
  [[nodiscard]] Backlog backlog() const;
  [[nodiscard]] std::size_t size() const { return links_.size(); }

 private:
  static constexpr Duration kPassing = std::chrono::seconds(10);
  using Sort = LinkQueue::Sort;
  struct Link : PeerLink {
    using PeerLink::PeerLink;
    Time until{};
    [[nodiscard]] bool stays() const { return until == kNever; }
  };

  Link* find(NodeKey node) {
    if (last_ != nullptr && last_->node().key == node) return last_;
    const auto found = links_.find(node);
    if (found == links_.end()) return nullptr;
    last_ = &found->second;
    return last_;
  }
  bool append(NodeKey node, std::string_view envelope, Sort sort) {
    Link* const link = find(node);
    return link != nullptr && link->send(sort, [envelope](std::string& out) { out += envelope; });
  }
  [[nodiscard]] bool holds_replies(NodeKey node, std::uint32_t client) const;

  DataContext& context_;
  PeerLink::Shared shared_;
  GoneNodes gone_, closed_;
  std::map<NodeKey, Link> links_;
  Link* last_ = nullptr;  // most envelopes of a burst go to few nodes
};

}  // namespace shardbus::runtime
