// The outbound session with one other node, over a DEALER.
#pragma once

#include <optional>

#include "core/delivery/outbound_session.hpp"
#include "runtime/net/link_queue.hpp"
#include "wire/codec.hpp"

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

// Guarantees that envelopes leave in one order, numbered and within their credit. They gather in
// one open batch, which becomes a frame when the pass ends or it is full. When the connection
// breaks, what was sent and not answered is of unknown outcome, and the link starts a new session.
class PeerLink : private core::OutboundSession {
 public:
  using Sort = LinkQueue::Sort;
  // What all links of a node report to.
  struct Shared {
    LinkEvents* events = nullptr;
    std::vector<NodeKey> dirty;  // those with an open batch
    bool pressed = false;        // false: there is no pressure on any link
  };
  struct Features {
    bool lifecycle = false, transfer = false, close = false;
  };

  PeerLink(DataContext& context, Shared& shared, NodeInfo node)
      : context_(context), shared_(shared), node_(std::move(node)), queue_(context) {
    heard = context.now;
  }

  // `write` appends one envelope to the string that it gets. False: the queue is full.
  template <class Write>
  bool send(Sort sort, Write write) {
    const std::size_t before = start();
    write(batch);
    return commit(before, sort);
  }
  // An envelope without a body. It is never refused.
  void signal(wire::Kind kind);
  void flush();
  void end_pass() {
    dirty_ = false;
    flush();
  }
  // Counts the tells that the socket has not taken as lost.
  void drop_frames();
  // From now on it takes only answers and control messages.
  void end_calls() { closing_ = true; }
  // The same with a GOODBYE, for a node without the `close` feature.
  void say_goodbye();

  void on_connected();
  void on_disconnected();
  void on_frame(std::string_view frame);
  void tick();
  [[nodiscard]] Time next_deadline() const;

  using OutboundSession::ready;
  [[nodiscard]] const NodeInfo& node() const { return node_; }
  // Counts its handshakes; 0 unless it is ready.
  [[nodiscard]] std::uint64_t session() const { return ready() ? handshakes_ : 0; }
  // Of its last WELCOME.
  [[nodiscard]] const std::optional<Features>& features() const { return features_; }
  [[nodiscard]] bool closing() const { return closing_; }
  // Whether the node has acknowledged a GOODBYE or DONE.
  [[nodiscard]] bool parted() const { return parted_; }
  // When its credit last showed that stream items, or what is ahead of them, are arriving.
  [[nodiscard]] Time streams_advanced() const { return streams_advanced_; }
  [[nodiscard]] const PressureNotices& notices() const { return notices_; }
  [[nodiscard]] const LinkQueue& queue() const { return queue_; }
  [[nodiscard]] std::vector<std::string> take_unsent() { return queue_.take_messages(); }

 private:
  // Opens the batch if need be; returns where the next envelope begins.
  std::size_t start() {
    if (batch.empty() && ready()) wire::encode(batch, wire::Link{session_, sequence_ + 1});
    return batch.size();
  }
  bool commit(std::size_t before, Sort sort);
  void take(std::size_t before, Sort sort);
  bool put_aside(std::size_t before, Sort sort);
  void pump();
  void greet();
  void break_session();
  void on_envelope(const wire::Envelope& envelope);
  void on_credit(const wire::Credit& grant);
  void on_welcome(const wire::Welcome& welcome);

  DataContext& context_;
  Shared& shared_;
  NodeInfo node_;
  LinkQueue queue_;
  std::uint64_t session_ = 0, handshakes_ = 0;
  std::uint64_t sequence_ = 0;  // envelopes put into frames so far
  std::optional<Features> features_;
  PressureNotices notices_;
  // Credit in bytes: the first grant, the highest, and the one that confirms the last stream item.
  std::uint64_t window_ = 0, granted_ = 0, streams_end_ = 0;
  Time streams_advanced_{};
  bool dirty_ = false, closing_ = false, said_goodbye_ = false, parted_ = false;
};

}  // namespace shardbus::runtime
