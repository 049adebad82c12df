// Holds and releases the output of all entities, whether they run here or in a worker.
#pragma once

#include <map>
#include <variant>

#include "base/hash.hpp"
#include "core/output/output_queue.hpp"
#include "runtime/calls/calls.hpp"

namespace shardbus::runtime {

inline constexpr const char* kFenced =
    "the entity's shard has moved, or its node's lease has ended";
inline constexpr const char* kNotCommitted = "the sending entity's changes were not committed";
inline constexpr const char* kCommitBacklog =
    "too many messages wait for a commit; send more slowly";

// Sends a message, or with false refuses it.
using Send = UniqueFunction<void(bool)>;

// Whose changes a message may reveal.
struct OutputSource {
  static OutputSource of(std::string_view id, std::uint64_t activation = UINT64_MAX) {
    return {fnv1a64(id) | 1U, activation};
  }

  std::uint64_t entity = 0;               // a hash of its id; 0: any entity of the shard
  std::uint64_t activation = UINT64_MAX;  // see ActivationName; by default the current one
};

struct HeldSend {
  Send send;
  std::uint64_t entity = 0;  // see OutputSource
};
using Output = std::variant<CallPtr, HeldSend>;

struct ShardOutput {
  core::OutputQueue<Output> queue;
  bool calls_out = false;  // its handlers send messages that no rollback takes back
  // By OutputSource::entity: the last activation whose changes the database has refused.
  std::map<std::uint64_t, std::uint64_t> refused;
};

// Nothing that could reveal a write leaves before that write is committed, and no reply of a strict
// type leaves without the lease.
class Outputs {
 public:
  Outputs(DataContext& context, Calls& calls) : context_(context), calls_(calls) {}

  // For the reply of a finished durable turn. Without a commit, it leaves now.
  void submit(ShardOutput& shard, core::Barrier commit, CallPtr call) {
    commit == 0 ? calls_.release(call) : shard.queue.hold(commit, std::move(call));
  }
  // Waits for the writes of the shard's finished turns, if there are any.
  void after_commit(ShardOutput& shard, OutputSource source, Send send);
  // Waits until just before the flush, because the process may pause in between.
  void after_lease_check(const ReplyAddress& to, const ReplyView& reply);
  // Runs behind the replies that wait for that check.
  void after_replies(Send send) {
    check_ == 0 ? send(true) : strict_.queue.hold(check_, HeldSend{std::move(send)});
  }

  // Releases what waits for the barrier, or fails it if `code` is an error.
  void end(ShardOutput& shard, core::Barrier barrier, Errc code, std::string_view why = {});
  // False: nothing waited for it.
  bool check_lease() {
    if (check_ == 0) return false;
    strict_bytes_ = 0;
    end(strict_, std::exchange(check_, 0),
        context_.strict_right->holds() ? Errc::ok : Errc::unknown_outcome, kFenced);
    return true;
  }
  // Fails replies that waited for a turn to save their entity.
  void fail_unsaved(const std::vector<Changes::Reply>& replies);
  // The node stops, and commits nothing more.
  void close() { closed_ = true; }

 private:
  DataContext& context_;
  Calls& calls_;
  ShardOutput strict_;  // one for all strict shards, as they share the lease
  core::Barrier check_ = 0;
  std::size_t strict_bytes_ = 0;
  bool closed_ = false;
};

// A reply to a port that belongs to no message of the current turn.
CallPtr late_reply(const ReplyAddress& to, OwnedReply reply);

}  // namespace shardbus::runtime
