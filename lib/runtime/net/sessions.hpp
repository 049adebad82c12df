// The sessions of clients and workers, and everything that is sent to them: batches and credit.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/access/rate_limit.hpp"
#include "core/delivery/batch_hold.hpp"
#include "core/delivery/close_handshake.hpp"
#include "core/delivery/credit.hpp"
#include "core/delivery/pressed_targets.hpp"
#include "runtime/net/links.hpp"

namespace shardbus::runtime {

inline constexpr std::string_view kImplicitAsksFull =
    "a client without a handshake may have 64 open asks; send HELLO to get more credit";

// Whose sessions a leaving node closes. A mobile client knows another node.
enum class DrainScope : std::uint8_t { none, mobile_clients, clients, all };

struct FrontSession {
  // The credit of a session at a time: normally, and under high pressure.
  static QueueSize window(const DataConfig& config) {
    return {config.client_credit, std::size_t{16} << 20};
  }
  static constexpr QueueSize kTrickle{64, wire::kFrameBytesMax};

  // Tells are slowed by credit, so with a rate the window bounds their bursts.
  [[nodiscard]] QueueSize own_window(const DataConfig& config) const {
    QueueSize size = window(config);
    if (rate != nullptr)
      size.messages = std::min<std::size_t>(size.messages, std::max(rate->rate(), 2U));
    return size;
  }
  // Its client reads more slowly than replies come.
  [[nodiscard]] bool backed_up() const { return unsent_bytes >= std::size_t{4} << 20; }
  [[nodiscard]] QueueSize deferred_size() const { return {deferred.size(), deferred_bytes}; }

  std::uint32_t connection = 0;
  std::uint64_t number = 0;
  wire::Role role = wire::Role::client;
  std::uint64_t sender = 0;  // client's own number; 0 for implicit sessions
  std::string label;
  std::string key;                               // empty on a node without a key
  std::shared_ptr<const access::Rights> rights;  // likewise null
  std::shared_ptr<access::RateLimit> rate;       // null: none; shared by a client's sessions
  bool restricted = false;                       // by either
  bool implicit = false;
  bool delimited = false;  // speaks with an empty frame first (REQ)
  bool wants_table = false;
  bool lifecycle = false;
  bool durable = false;
  bool transfer = false;
  bool calls = false;
  bool patches = false;
  bool views = false;
  bool enqueue = false;
  bool maps = false;
  bool clock = false;
  bool workers = false;
  bool slots = false;
  bool drop = false;
  bool close = false;
  // The node could no longer pass a tell on. Answering a later PING or ask would confirm it.
  bool told_too_late = false;
  Duration max_pause{};
  WorkerTag worker_tag;
  bool takes_reports = false;  // of pressure, and refuses its own tells then
  std::uint32_t max_batch = 1;
  core::CreditGrant credit{0, 0};
  core::CreditUse grant;  // what a worker granted us
  wire::Credit first_grant;
  std::uint32_t in_flight = 0;
  std::uint32_t excused = 0;  // of those: open for so long that they no longer hold credit
  Time starved = kNever;      // since when open asks have held all its credit
  std::uint32_t strikes = 0;  // envelopes over credit
  std::string batch;
  std::uint32_t batch_count = 0;
  std::uint32_t batch_answers = 0;  // of those; only they may be held
  core::BatchHold relayed{64};      // for a burst of asks that other nodes answer
  std::size_t last_begin = 0;       // where the newest envelope of the batch begins
  bool dirty = false;
  std::size_t batch_states = 0;  // bytes of entity states in the batch
  struct Unsent {
    std::string frame;
    std::size_t states = 0;  // bytes of entity states in it
    bool counted_as_lost = false;
  };
  std::list<Unsent> unsent;      // what the socket did not take
  std::size_t unsent_bytes = 0;  // without states: their shards bound those
  Time drained{};                // when the client was last seen to keep up with its replies
  struct Deferred {
    std::string envelope;
    Time arrived{};
  };
  std::list<Deferred> deferred;  // an ask that came while it was backed up, and all after it
  std::size_t deferred_bytes = 0;
  std::multiset<std::string, std::less<>>
      uncommitted;  // correlations of asks that wait for a commit
  Time heard{};
  Time renewed{};                // its credit
  core::PressedTargets pressed;  // by its tells; asks keep their share of the credit anyway
  std::uint32_t tag = 0;    // see wire::client_tag; the same on every node if it has a `sender`
  std::uint32_t gated = 0;  // messages that wait for a commit
  DrainScope drained_in = DrainScope::all;
  core::LeavingEnd closing;
  std::uint64_t barrier = 0;  // the round that its FIN waits for
  Time called{};              // its last message since the node's GOODBYE
};

class Sessions {
 public:
  explicit Sessions(DataContext& context) : context_(context) {}

  FrontSession& open(std::uint32_t connection, bool delimited);
  void set_sender(FrontSession& session, std::uint64_t sender);
  // Returns the frames that its socket did not take.
  std::vector<std::string> close(FrontSession& session);
  // Its connection has ended, so the replies that its socket did not take are lost. Each is counted
  // once. The session may stay open, because its last tells may still be unread.
  void count_lost_replies(FrontSession& session);
  [[nodiscard]] FrontSession* find(std::uint64_t number);
  [[nodiscard]] FrontSession* on_connection(std::uint32_t connection);
  [[nodiscard]] bool has_sender(std::uint64_t sender) const { return by_sender_.contains(sender); }
  [[nodiscard]] const FrontSession* of_sender(std::uint64_t sender) const {
    const auto found = by_sender_.find(sender);
    return found == by_sender_.end() ? nullptr : found->second;
  }
  [[nodiscard]] const std::map<std::uint64_t, FrontSession*>& all() const { return by_number_; }
  [[nodiscard]] std::size_t size() const { return sessions_.size(); }
  // The clients that are backed up, by session number.
  [[nodiscard]] const std::map<std::uint64_t, const FrontSession*>& behind() const {
    return behind_;
  }
  [[nodiscard]] bool is_behind(std::uint32_t tag) const {
    return !behind_.empty() &&
           std::ranges::any_of(behind_, [tag](const auto& one) { return one.second->tag == tag; });
  }

  // Append one envelope to `session.batch` between these. `begin` alone has the credit renewed.
  std::size_t begin(FrontSession& session) {
    if (!std::exchange(session.dirty, true)) dirty_.push_back(session.number);
    session.last_begin = session.batch.size();
    return session.last_begin;
  }
  void commit(FrontSession& session);
  void send_error(FrontSession& session, const wire::Correlation& correlation, Errc code,
                  std::string_view text);

  // --- by session number; nothing happens if it has ended ---
  void answer(std::uint64_t number, std::string_view opaque, const ReplyView& reply,
              bool relayed = false);
  void on_fence_ok(const wire::FenceOk& answer);
  void send_raw(std::uint64_t number, std::string_view envelope);
  // On a testing node, to a worker with the feature.
  void send_clock(const FrontSession& session, bool flush);
  [[nodiscard]] bool has_credit(std::uint64_t number, std::size_t bytes);
  // Whether half of the credit in its HELLO would be left.
  [[nodiscard]] bool has_spare_credit(std::uint64_t number, std::size_t bytes);
  void send_on_credit(std::uint64_t number, std::string_view envelope);
  // For what a shard's size bounds, so that a worker does not lose its session for the amount.
  void send_state(std::uint64_t number, std::string_view envelope);
  // Takes back RESTOREs that the socket has not taken.
  std::vector<wire::Restore> take_back_states(
      std::uint64_t number, const std::function<bool(const wire::Restore&)>& wanted);

  // Smart clients need a new table. Changes are coalesced.
  void on_table();
  // True once, when the table should be sent.
  bool take_table_due();

  // Whether this pass leaves messages in the socket.
  void set_backlog(bool backlog) { backlog_ = backlog; }
  [[nodiscard]] bool backlog() const { return backlog_; }

  // --- closing ---
  // False: the scope was that wide already.
  bool widen(DrainScope scope) { return std::exchange(scope_, std::max(scope_, scope)) < scope; }
  [[nodiscard]] DrainScope scope() const { return scope_; }
  // Sends DRAIN once. The session must have the feature.
  void drain(FrontSession& session, bool last_host = false);
  // Those that have had DRAIN, by number.
  [[nodiscard]] const std::map<std::uint64_t, FrontSession*>& closing() const { return closing_; }
  // Sends an envelope without a body.
  void signal(FrontSession& session, wire::Kind kind);
  // Whether output waits for a client that is still connected. It makes system calls.
  [[nodiscard]] bool has_unread(const FrontSession& session) const;
  // Sessions without the feature get no more credit, and their calls are refused.
  void end_calls() { closed_ = true; }
  [[nodiscard]] bool calls_ended() const { return closed_; }

  void flush() {
    if (!dirty_.empty() || retry_ != kNever) flush_dirty();
  }
  [[nodiscard]] Time next_deadline() const { return std::min(retry_, table_due_); }
  // When to offer unsent frames to a socket that is draining.
  [[nodiscard]] Time next_send() const { return next_send_; }

 private:
  bool excuse_long_asks(FrontSession& session);
  [[nodiscard]] bool any_flooded() const;
  bool renew_credit(FrontSession& session);
  void flush_dirty();
  void flush_session(FrontSession& session);

  DataContext& context_;
  std::unordered_map<std::uint32_t, std::unique_ptr<FrontSession>> sessions_;  // by connection
  std::map<std::uint64_t, FrontSession*> by_number_;
  std::map<std::uint64_t, FrontSession*> by_sender_;
  std::map<std::uint64_t, const FrontSession*> behind_;
  FrontSession* last_ = nullptr;
  std::vector<std::uint64_t> dirty_;
  bool backlog_ = false;
  std::map<std::uint64_t, FrontSession*> closing_;
  DrainScope scope_ = DrainScope::none;
  bool closed_ = false;
  Time retry_ = kNever;
  Time next_send_ = kNever;
  Time table_due_ = kNever;
  Time tables_sent_{};
};

}  // namespace shardbus::runtime
