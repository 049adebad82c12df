// What the entity runtime needs for durable and remembered types. The implementations are in
// runtime/durable and runtime/remember. Threads: within a pass.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "base/model/purge.hpp"
#include "core/release/gaps.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "runtime/entity/outputs.hpp"
#include "runtime/entity/turn.hpp"

namespace shardbus::runtime {

inline Status no_view_error(const std::string& type) {
  return Status(Errc::invalid_argument,
                "type " + type + " has no view; define `view()` and set the type's option `view`")
      .with_cause(kCauseNoView);
}

class DurablePort {
 public:
  virtual ~DurablePort() = default;

  virtual void set_owned(EntityShard& shard, bool owned) = 0;
  // The shard leaves this node. False: its writes or its lease are still open; ask again.
  virtual bool vacate(EntityShard& shard) = 0;
  // For a reply that an entity of this process gave outside its handlers, perhaps after changing
  // itself. It is sent when the entity has been saved again, and fails if that activation has
  // ended.
  virtual void save_before(EntityShard& shard, const ActivationName& holder,
                           Changes::Reply late) = 0;
  // The same for a message from a callback. It does not wait for a handler in progress, because
  // that may be waiting for the message.
  virtual void after_save(EntityShard& shard, const ActivationName& sender, Send send) = 0;

  virtual Pause check(EntityShard& shard) = 0;
  // The error text for Pause::no_store.
  struct Obstacle {
    std::string_view text;
    bool store_failed = false;
    bool leased_elsewhere = false;  // or its type has another layout or map there
  };
  virtual Obstacle obstacle(EntityShard& shard) = 0;
  // Whether what the entity and `letter`, which may be null, need from the store is in memory. If
  // not, the entity is scheduled when it is. Only after `check`.
  virtual bool prepare(Work& work, const Letter* letter) = 0;
  // These five are for a prepared entity.
  virtual bool has_open_write(const Work& work) = 0;
  // Whether the message that was prepared last must not share its turn.
  virtual bool is_isolated(const Work& work) = 0;
  virtual bool is_stored(const Work& work) = 0;
  virtual std::uint32_t stored_version(const Work& work) = 0;
  // What keeps each running release from loading it, by digest. Empty if it has changed since it
  // was last inactive.
  virtual const std::map<std::uint64_t, release::Lack>& lacks(const Work& work) = 0;
  virtual CallHistory& history(Work& work) = 0;
  virtual void open(Turn& turn) = 0;
  // Adds a turn whose code has run to the next commit, with its calls, or rolls it back. Changes
  // the outcome if the turn does not count as run.
  virtual void commit(Turn& turn, TurnResult& result) = 0;
  // The active, prepared entity got `$activate`, which stores a new entity as a write does.
  virtual void on_activate_request(Work& work, const Letter& request) = 0;
  // For a prepared entity without turns, which the caller then passivates. Unless it fails, it has
  // erased the entity, and answers `caller` once the store has nothing else of it.
  virtual Status purge(Work& work, const ReplyAddress& caller) = 0;
  // An ask with kEventsMethod. Unless it fails, it will be answered.
  virtual Status read_events(EntityShard& shard, const wire::Message& ask) = 0;
  // These two are for a letter with LetterTraits::event. The first says whether it may follow the
  // turns in progress. The second is for a prepared entity without turns, and returns true if it
  // has answered the letter, which then must not run.
  virtual bool continues_run(const Work& work, const Letter& letter) = 0;
  virtual bool settles(const Work& work, const Letter& letter) = 0;
  // For a prepared entity; see InterruptedTells.
  virtual void store_dead_letter(Work& work, store::OutboxMessage notice) = 0;
  // The entity is inactive and has no messages.
  virtual void on_removed(EntityShard& shard, std::string_view id) = 0;
};

class RememberPort {
 public:
  virtual ~RememberPort() = default;

  virtual void set_owned(EntityShard& shard, bool owned) = 0;
  // The shard leaves this node. False: ids are still being written; ask again.
  virtual bool vacate(EntityShard& shard) = 0;
  // If not, the inactive entity is scheduled later, and its messages may have been refused.
  virtual bool may_activate(Work& work) = 0;

  enum class Step : std::uint8_t { activated, passivated, interrupted, failed_to_start };
  virtual void on_step(EntityShard& shard, std::string_view id, Step step) = 0;
};

}  // namespace shardbus::runtime
