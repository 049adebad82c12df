// Decides which stored tells the outbox may accept, and which it may send.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/store_link.hpp"

namespace shardbus::runtime {

// A receiver recognises a repeat only for `operation_retention`, so the outbox must give up a
// message that may have been applied longer ago. A stored tell can wait much longer, because it is
// sent only after the time of its release has been committed, and its age counts from then. The
// released messages of a lane are always its first ones.
class QueueGate {
 public:
  using Lane = std::shared_ptr<OutboxLane>;

  static constexpr Usage kNodeLimit{std::size_t{1} << 19, std::size_t{256} << 20};
  static constexpr std::size_t kEntityBytesMax = std::size_t{64} << 20;

  QueueGate(DataContext& context, const Catalog& catalog, StoreLink& link, DurableTable& table)
      : context_(context), catalog_(catalog), link_(link), table_(table) {}

  // Why there is no room for the message; empty if there is.
  [[nodiscard]] std::string refusal(const Record& queue, const store::OutboxMessage& tell) const;
  // Marks a new message, which is released at once if it can be delivered soon.
  void mark(const Record& queue, store::OutboxMessage& tell) const;
  static void on_restored(OutboxLane& lane);
  static void on_committed(OutboxLane& lane, const store::OutboxMessage& written);

  // In these two, nothing of the lane is in flight, and a release before `oldest_ms` has expired.
  // The error with which the lane's first message has to be given up, or `ok`.
  [[nodiscard]] Status check_first(const OutboxLane& lane, std::int64_t oldest_ms) const;
  // False: the lane waits for a commit, or until `take_woken` returns it.
  bool open(const Lane& lane, std::int64_t oldest_ms);
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  std::vector<Lane> take_woken();
  // Nothing of the lane may be in flight.
  void take_back_releases(OutboxLane& lane);
  // If the first release is older than `due_ms`. Nothing was applied before `proven_ms`.
  void renew_releases(OutboxLane& lane, std::int64_t due_ms, std::int64_t proven_ms);
  [[nodiscard]] bool has_host(std::string_view type) const;

 private:
  [[nodiscard]] std::int64_t now_ms() const { return link_.store_time(context_.app_now()); }
  void rewrite(OutboxLane& lane, store::OutboxMessage& message, std::int64_t released_ms);

  DataContext& context_;
  const Catalog& catalog_;
  StoreLink& link_;
  DurableTable& table_;
  std::map<std::string, std::vector<std::weak_ptr<OutboxLane>>> waiting_;  // for a host, by type
  std::uint64_t news_ = 0;                                                 // see Catalog::news
  Time next_sweep_{};
};

}  // namespace shardbus::runtime
