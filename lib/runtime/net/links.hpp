// Outbound sessions: one per remote node, over a DEALER. Everything that this node sends to another
// goes through here, in one order.
//
// A link greets (HELLO), and is ready with WELCOME. Envelopes are appended to one open batch and
// leave as one frame when the pass ends or the batch is full; without credit or session they wait,
// bounded. When the connection breaks, what was sent and not answered is of unknown outcome.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/model/gone_nodes.hpp"
#include "base/time.hpp"
#include "core/delivery/outbound_session.hpp"
#include "runtime/shared/context.hpp"
#include "wire/codec.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {

// Called at once, because what the receiver sends must keep its place in the link's order.
class LinkEvents {
 public:
  virtual ~LinkEvents() = default;
  virtual void on_link_opened(NodeKey node) = 0;
  virtual void on_link_broken(NodeKey node) = 0;
  // The link to a non-member was given up.
  virtual void on_way_lost(NodeKey node, const std::vector<std::string>& unsent) = 0;
  // A new session: the first comes before what waited for it is sent, the second after.
  virtual void resend_streams(NodeKey node) = 0;
  virtual void on_link_ready(NodeKey node) = 0;
};

class Links {
 public:
  explicit Links(DataContext& context) : context_(context) {}
  void set_events(LinkEvents& events) { events_ = &events; }
  [[nodiscard]] GoneNodes& gone() { return gone_; }
  // Those of them that completed the acknowledged close.
  [[nodiscard]] GoneNodes& closed() { return closed_; }
  // Whether its WELCOME had the `close` feature; nothing before the first.
  [[nodiscard]] std::optional<bool> closes(NodeKey node) {
    const Link* const link = find(node);
    return link == nullptr ? std::nullopt : link->closes;
  }
  // 0 unless the link is ready.
  [[nodiscard]] std::uint64_t session(NodeKey node) {
    const Link* const link = find(node);
    return link == nullptr ? 0 : link->session;
  }
  // Whether its WELCOME came without that feature.
  [[nodiscard]] bool lacks_lifecycle(NodeKey node) {
    const Link* const link = find(node);
    return link != nullptr && link->lacks_lifecycle;
  }
  // Whether its WELCOME had the `transfer` feature; nothing before the first.
  [[nodiscard]] std::optional<bool> transfers(NodeKey node) {
    const Link* const link = find(node);
    return link == nullptr ? std::nullopt : link->transfers;
  }
  [[nodiscard]] bool is_ready(NodeKey node) {
    const Link* const link = find(node);
    return link != nullptr && link->ready();
  }
  // When its credit last showed that stream items, or what is ahead of them, are arriving.
  [[nodiscard]] Time streams_advanced(NodeKey node) {
    const Link* const link = find(node);
    return link == nullptr ? Time{} : link->streams_advanced;
  }

  // Until then, or longer if it is open for longer already; kNever: until closed.
  void open(const NodeInfo& node, Time until);
  void limit(NodeKey node, Time until);
  // For a few envelopes only: the link goes again by itself, unless `open` claims it.
  void reach(const NodeInfo& node) { open(node, context_.now + kPassing); }
  void let_go(NodeKey node) { limit(node, context_.now + kPassing); }
  // Takes out the messages that still wait to be sent, oldest first.
  [[nodiscard]] std::vector<std::string> take_unsent(NodeKey node);
  // Forgets the link. Returns the messages that still waited to be sent, oldest first; the caller
  // sends them another way, and ends the asks that had gone out.
  [[nodiscard]] std::vector<std::string> close(NodeKey node);
  // The asks among the messages that still wait to be sent, by slot.
  [[nodiscard]] std::vector<std::uint64_t> unsent_asks(NodeKey node) const;
  [[nodiscard]] bool knows(NodeKey node) const { return links_.contains(node); }
  // Whether envelopes may go there at all, now or once its session stands.
  [[nodiscard]] bool takes(NodeKey node) {
    const Link* const link = find(node);
    return link != nullptr && !link->closing;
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
    if (link->closing && std::is_same_v<E, wire::Message>) return false;
    const std::size_t before = start(*link);
    wire::encode(link->batch, envelope);
    // Whoever counts more than the other side does runs dry in the end: routing kinds are free.
    return commit(*link, before,
                  !std::is_same_v<E, wire::Message>
                      ? (std::is_same_v<E, wire::Reply> ? Sort::reply : Sort::answer)
                  : context_.accepted ? Sort::accepted
                                      : Sort::message);
  }
  // The same for an answer that is already encoded.
  bool send_raw(NodeKey node, std::string_view envelope);
  // What waits of handoff streams.
  [[nodiscard]] QueueSize streams(NodeKey node) const;
  // An item of a handoff stream: bounded by what the shard had, so it is never refused for size.
  // `write` appends it to the string that it is called with.
  template <class Write>
  void send_stream(NodeKey node, Write write) {
    Link* link = find(node);
    if (link == nullptr) return;
    const std::size_t before = start(*link);
    write(link->batch);
    (void)commit(*link, before, Sort::stream);
  }
  // The acknowledgement of one: without it the old owner would wait for ever.
  void send_ack(NodeKey node, std::string_view envelope);
  bool send_control(NodeKey node, const ControlMessage& message);
  [[nodiscard]] std::vector<NodeInfo> nodes() const;

  void flush();
  void flush(NodeKey node);
  // An envelope without a body, behind all that was sent before. It is never refused.
  void signal(NodeKey node, wire::Kind kind);
  // From now on the link takes only answers and control messages.
  void end_calls(NodeKey node);
  // The same with a GOODBYE, for a node without the `close` feature.
  void say_goodbye(NodeKey node);
  // Whether it has acknowledged that, or a DONE.
  [[nodiscard]] bool parted(NodeKey node) const { return links_.at(node).parted; }
  [[nodiscard]] std::vector<NodeKey> members() const;
  // Whether the link was opened to stay: to a member.
  [[nodiscard]] bool stays(NodeKey node) const {
    const auto found = links_.find(node);
    return found != links_.end() && found->second.stays();
  }

  // --- events of the transport ---
  void on_connected(NodeKey node);
  void on_disconnected(NodeKey node);
  void on_frame(NodeKey node, std::string_view frame);

  void tick();
  [[nodiscard]] Time next_deadline() const;
  // On a message that goes to `node`: from what waits for the link, and what the node has reported.
  enum class Reports : std::uint8_t { all, of_entities };
  [[nodiscard]] Pressure pressure(NodeKey node, std::string_view type, std::string_view id,
                                  Reports reports) const;
  // False: there is none on any link.
  [[nodiscard]] bool pressed() const { return pressed_; }
  // Whether replies wait for the link, or its node has reported that they wait for this client.
  [[nodiscard]] bool is_behind(NodeKey node, std::uint32_t client) const {
    return pressed_ && holds_replies(node, client);
  }
  [[nodiscard]] bool any_full() const;
  // Envelopes that wait for credit or a session; items of streams apart, as their shards bound
  // them.
  [[nodiscard]] std::size_t waiting() const;
  // Messages that were accepted before, and wait all the same.
  [[nodiscard]] std::size_t waiting_accepted() const;
  [[nodiscard]] std::size_t waiting_streams() const;
  [[nodiscard]] std::size_t stream_bytes() const;
  [[nodiscard]] std::size_t size() const { return links_.size(); }

 private:
  static constexpr std::size_t kBehindBytes = std::size_t{4} << 20;
  static constexpr Duration kPassing = std::chrono::seconds(10);
  // What bounds an envelope that waits, and whether it falls under credit once it goes.
  enum class Sort : std::uint8_t {
    message,   // number and bytes; counted
    accepted,  // a message that was accepted before: where it came in, and by far more here;
               // counted
    reply,     // bytes: whoever asked bounds their number; counted
    answer,    // a larger share of both, so that messages cannot keep it out; free
    stream,    // what the shard had; counted
    ack,       // one for each stream; free
  };
  static bool is_message(Sort sort) { return sort == Sort::message || sort == Sort::accepted; }
  struct Waiting {
    std::string envelope;
    Sort sort = Sort::message;
  };
  static bool counted(Sort sort) { return sort != Sort::answer && sort != Sort::ack; }
  // Bounded by itself, so that no buffer's limit concerns it.
  static bool of_handoff(Sort sort) { return sort == Sort::stream || sort == Sort::ack; }
  // Its batch starts with the link envelope.
  struct Link : core::OutboundSession {
    NodeInfo node;
    std::uint64_t session = 0;
    std::uint64_t sequence = 0;  // envelopes put into frames so far
    bool dirty = false;
    bool lacks_lifecycle = false;
    std::optional<bool> transfers, closes;
    PressureNotices notices;
    // Credit in bytes: the first grant, the highest, and the one that confirms the last stream
    // item.
    std::uint64_t window = 0, granted = 0, streams_end = 0;
    Time streams_advanced{};
    bool closing = false;  // see end_calls
    bool said_goodbye = false;
    bool parted = false;
    std::deque<Waiting> waiting;
    struct Total {
      std::size_t number = 0;  // without replies
      std::size_t bytes = 0;
    };
    Total bounded, accepted, streams;  // of what waits
    Time until{};
    [[nodiscard]] bool stays() const { return until == kNever; }
  };

  Link* find(NodeKey node) {
    if (last_ != nullptr && last_->node.key == node) return last_;
    const auto found = links_.find(node);
    if (found == links_.end()) return nullptr;
    last_ = &found->second;
    return last_;
  }
  // Opens the batch if need be; returns where the next envelope begins.
  std::size_t start(Link& link) {
    if (link.batch.empty() && link.ready()) {
      wire::encode(link.batch, wire::Link{link.session, link.sequence + 1});
    }
    return link.batch.size();
  }
  bool commit(Link& link, std::size_t before, Sort sort);
  void take(Link& link, std::size_t before, Sort sort);
  [[nodiscard]] QueueSize limit_of(Sort sort) const;
  bool put_aside(Link& link, std::size_t before, Sort sort);
  static Link::Total& total_of(Link& link, Sort sort) {
    if (of_handoff(sort)) return link.streams;
    return sort == Sort::accepted ? link.accepted : link.bounded;
  }
  static void took_out(Link& link, const Waiting& waiting);
  [[nodiscard]] Pressure own_pressure(const Link& link) const;
  [[nodiscard]] bool holds_replies(NodeKey node, std::uint32_t client) const;
  [[nodiscard]] bool is_pressed(const Link& link) const;
  void mark_dirty(Link& link) {
    if (!std::exchange(link.dirty, true)) dirty_.push_back(link.node.key);
  }
  void flush_link(Link& link);
  void tick(Link& link);
  void pump(Link& link);
  void greet(Link& link);
  void break_session(Link& link);
  void drop_frames(Link& link);
  void on_envelope(Link& link, const wire::Envelope& envelope);
  void on_credit(Link& link, const wire::Credit& credit);
  void on_welcome(Link& link, const wire::Welcome& welcome);

  DataContext& context_;
  LinkEvents* events_ = nullptr;
  GoneNodes gone_, closed_;
  std::map<NodeKey, Link> links_;
  Link* last_ = nullptr;  // most envelopes of a burst go to few nodes
  std::vector<NodeKey> dirty_;
  bool pressed_ = false;
};

}  // namespace shardbus::runtime
