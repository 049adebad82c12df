// Buffers messages that cannot be routed yet, within the node's limits, and expires them.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/asks/ask_table.hpp"
#include "runtime/routing/shard_table.hpp"

namespace shardbus::runtime {

class HeldQueues {
 public:
  HeldQueues(DataContext& context, ShardTable& shards, AskTable& asks)
      : context_(context), shards_(shards), asks_(asks) {}

  // --- errors: overloaded ---
  Errc hold(HeldMessages& queue, const wire::Message& message, std::uint64_t slot, Time deadline,
            Errc ends_in);
  Errc hold_bytes(HeldMessages& queue, HeldMessage held);
  Errc wait_for_type(const wire::Message& message, std::uint64_t slot, Time deadline,
                     std::uint64_t client);

  void took_out(const HeldMessage& held);
  void put_back(const std::vector<std::string>& unsent);
  // How often that has found messages.
  [[nodiscard]] std::uint64_t put_backs() const { return put_backs_; }
  // The types' indexes and the shards to which it has added some since the last call.
  std::set<std::pair<std::size_t, std::uint32_t>> take_refilled() {
    return std::exchange(refilled_, {});
  }
  void on_new_type(Type& type);
  // The catalog has changed its number of shards.
  void reshard(Type& type);
  // Ids of these shards belong to others among them now.
  void redistribute(Type& type, const std::vector<ShardId>& changed);
  void expire_held();
  void drop_held_tells(Errc code);
  void drop_tells_for_unknown_types();
  // For a node that will learn of no more owners: ends all that does not wait for a fence in
  // `stopped`. Returns how many tells to known types were dropped.
  std::size_t refuse_unroutable();
  // From now on, a tell to a durable type is dropped only if `keeper` returns false for it.
  using Keeper = std::function<bool(const wire::Message&)>;
  void keep_durable_tells(Keeper keeper) { keeper_ = std::move(keeper); }
  // For one that has waited elsewhere. False: there is no keeper, or it does not take the tell.
  bool offer_to_keeper(const wire::Message& tell) { return keeper_ && keeper_(tell); }
  // Passes those of these types to the keeper now. What it does not take goes on waiting.
  void give_up_durable_tells(const std::function<bool(std::string_view)>& of_type);

  [[nodiscard]] std::size_t size() const { return held_total_; }
  [[nodiscard]] std::size_t tells(bool with_unknown_types = false) const;
  // Valid until the next change.
  [[nodiscard]] std::vector<wire::Message> messages() const;
  [[nodiscard]] std::size_t bytes() const { return held_bytes_; }
  [[nodiscard]] QueueSize amount() const { return {held_total_, held_bytes_}; }

 private:
  bool was_durable(const std::string& type);
  void pass_to_keeper(HeldMessages& queue);
  void adopt(Type& type, HeldMessages queue);
  bool take_room(const HeldMessage& held);
  void end(const std::vector<HeldMessage>& over);  // each in its `ends_in`

  DataContext& context_;
  ShardTable& shards_;
  AskTable& asks_;
  std::map<std::string, HeldMessages, std::less<>> unknown_;  // no such type yet
  Keeper keeper_;
  std::size_t held_total_ = 0;
  std::uint64_t put_backs_ = 0;
  std::set<std::pair<std::size_t, std::uint32_t>> refilled_;
  std::size_t held_bytes_ = 0;
};

}  // namespace shardbus::runtime
