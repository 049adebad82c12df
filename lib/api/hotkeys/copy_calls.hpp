// The two ways of calling a split key: any one copy, or all of them.
#pragma once

#include <cstddef>
#include <memory>

#include "api/hotkeys/copies.hpp"
#include "shardbus/split_key.hpp"

namespace shardbus::detail {

using CopiesPtr = std::shared_ptr<const Copies>;

// When a call goes on to the next copy.
enum class Failover : std::uint8_t {
  never,
  if_undelivered,  // after a retryable error without effect
  if_retryable,    // for reads
};

struct OneCopy {
  std::size_t first = 0;
  Failover failover = Failover::never;
  ReplicaOptions options{};
};

Status tell_one_copy(const Copies& copies, const OneCopy& choice, Outgoing message);
void ask_one_copy(CopiesPtr copies, const OneCopy& choice, const Outgoing& message,
                  milliseconds timeout, ReplyCallback done);

Status tell_all_copies(const Copies& copies, Outgoing message);
// Without `merge` it is a write, which gives the reply of copy 0.
void ask_all_copies(const CopiesPtr& copies, std::shared_ptr<const MergeReplies> merge,
                    const Outgoing& message, milliseconds timeout, ReplyCallback done);

}  // namespace shardbus::detail
