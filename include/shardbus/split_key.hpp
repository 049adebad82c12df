// `SplitKey`: spreads the traffic of one entity over several copies on distinct nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "shardbus/entity_ref.hpp"

namespace shardbus {

inline constexpr std::uint32_t kSplitCopiesMax = 64;

struct CopyPlacement {
  std::string id;
  std::uint32_t shard = 0;
  std::string node;       // that owns the shard; empty: none
  std::string pinned_to;  // empty: not pinned.
};

struct SpreadOptions {
  milliseconds timeout{30'000};  // for all requests and moves; up to a day
  // Also changes active pins where that spreads the copies better, as after nodes were added.
  bool repin = false;
  std::string actor = "split-key";  // shown in the history of moves; at most 64 bytes
};

struct ReplicaOptions {
  // Takes a nil reply to mean that the copy has no state, as when it is new or its node crashed,
  // and reads the next copy. The result is nil only if all copies reply nil.
  bool skip_empty = false;
  // Reads the next copy after this long without a reply; 0: one copy may use all the time left.
  milliseconds attempt_timeout{0};
};

namespace detail {
struct Copies;
using MergeReplies = std::function<Result<std::string>(const std::vector<std::string>&)>;
}  // namespace detail

// The copies of an entity: ordinary entities of its type, each in a shard of its own. Copy 0 is the
// entity itself. The ids depend only on the id and the type's partitioning, and a longer list
// begins with the shorter one.
//
// Ownership: copyable; the references that it gives do not depend on it. Threads: any. `open`,
// `place` and `unplace` block, so not in callbacks or inline handlers (would_deadlock).
class SHARDBUS_EXPORT SplitKey {
 public:
  // Asks a node how the type is partitioned; `timeout` applies to each request. Errors: those of
  // ClusterControl::owner_for; invalid_argument if `copies` is not 1..64 or exceeds the shards that
  // can be reached, or the id is too long for a copy's prefix.
  static Result<SplitKey> open(const EntityRef& entity, std::uint32_t copies,
                               milliseconds timeout = kDefaultAskTimeout);
  // The same without a request, so also in handlers. Only for types without a custom partitioner.
  static Result<SplitKey> with_shard_count(const EntityRef& entity, std::uint32_t copies,
                                           std::uint32_t shard_count);
  // The id that `id` is a copy of, as a view into it; `id` itself if it is none.
  [[nodiscard]] static std::string_view original_id(std::string_view id);

  [[nodiscard]] std::vector<EntityRef> copies() const;

  // Pins the copies' shards to distinct nodes, or as evenly as there are nodes, with few moves, and
  // waits for them. Pins that exist stay, unless their node is gone, draining or no host of the
  // type. Idempotent, and safe from many clients at once. Errors: timeout (pins that were set
  // stay), exhausted (the cluster would have more than 256 pins).
  Result<std::vector<CopyPlacement>> place(const SpreadOptions& options = {}) const;
  // Unpins the copies' shards, whoever pinned them. The copies and their states stay.
  Result<std::vector<CopyPlacement>> unplace(const SpreadOptions& options = {}) const;

  // Every copy holds the whole state. A method in `reads` goes to one copy, in turn, and to the
  // next after a retryable error. Any other goes to all, and an ask gives copy 0's reply once all
  // have answered. Writes that overlap may reach the copies in different orders.
  // Errors: if only some copies took a write, one with may_have_happened that names the others;
  // repeat it under the same operation id. Throws std::invalid_argument if `reads` is empty.
  [[nodiscard]] EntityRef replicated(std::vector<std::string> reads,
                                     const ReplicaOptions& options = {}) const;

  // Every copy holds a part of the state. A method in `reads` asks all copies and folds their
  // replies with `merge(R, R) -> R`, which runs where callbacks do. Any other goes to one copy: in
  // turn, or the one that its operation id selects.
  // Errors of a read: that of a copy that failed; handler_failed if `merge` throws.
  template <class R, class Merge>
  [[nodiscard]] EntityRef commutative(const std::vector<std::string>& reads, Merge merge) const {
    return merged(reads, [merge](const std::vector<std::string>& replies) {
      return fold<R>(replies, merge);
    });
  }

 private:
  explicit SplitKey(std::shared_ptr<const detail::Copies> copies) : copies_(std::move(copies)) {}

  [[nodiscard]] EntityRef merged(std::vector<std::string> reads, detail::MergeReplies merge) const;

  template <class R, class Merge>
  static Result<std::string> fold(const std::vector<std::string>& replies, const Merge& merge) {
    std::vector<Result<R>> parts;  // they own what views in the values point into
    parts.reserve(replies.size());
    for (const std::string& reply : replies) {
      if (!parts.emplace_back(unpack<R>(reply))) return parts.back().error();
    }
    R total = std::move(*parts.front());
    for (std::size_t i = 1; i < parts.size(); ++i) {
      total = merge(std::move(total), std::move(*parts[i]));
    }
    return std::string(pack(total));
  }

  std::shared_ptr<const detail::Copies> copies_;
};

}  // namespace shardbus
