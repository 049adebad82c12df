// The owner's side of following an entity's events, and of reading its history.
#pragma once

#include <deque>

#include "runtime/durable/event_publisher.hpp"
#include "runtime/durable/loader.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::runtime {

// Every ask gets one answer. Events come from a JournalRead, so no entity is activated, and a
// commit only says when to read. Equal requests share a read. An entity is loaded only to give it
// an anchor.
//
// The events in a page are true whoever owns the shard. What the store lacks is true only of the
// shard's current database, so any answer that depends on it waits for a check of the lease.
class Followers {
 public:
  static constexpr std::size_t kOpenMax = 262144;  // of asks, and of entities
  static constexpr std::uint64_t kSparedMax = 65536;

  Followers(EntityRuntime& entities, const Catalog& catalog, Links& links, StoreLink& link,
            DurableTable& table, Leases& leases, Loader& loader)
      : context_(entities.context),
        calls_(entities.calls),
        links_(links),
        link_(link),
        table_(table),
        leases_(leases),
        loader_(loader) {
    if (context_.config.event_sink != nullptr)
      publisher_ = std::make_unique<EventPublisher>(context_, catalog, link);
  }

  // The shard may still lack its lease. After an error, the ask has not been answered.
  Status on_ask(DurableShard& shard, const wire::Message& ask);
  // Whether the entity's next events are likely to be read by a follower.
  [[nodiscard]] bool follows(const Record& record) const {
    return entities_.contains({record.shard.entities.key(), record.id});
  }
  // See EventPublisher for these three.
  [[nodiscard]] bool publishes(const Record& record) const {
    return publisher_ && publisher_->publishes(record);
  }
  void on_erased(Record& record, const store::EntityWrite& write) const {
    if (publisher_) publisher_->on_erased(record, write);
  }
  void on_committed(Record& record, const store::EntityWrite& write, std::uint64_t epoch,
                    std::int64_t time_ms) {
    if (publisher_) publisher_->on_committed(record, write, epoch, time_ms);
    if (!entities_.empty()) wake(record);
  }
  // How far the entity's events may be trimmed, at most to `wanted`, so that recent followers find
  // their positions, and the PUB port its events. They hold back no more than kSparedMax events.
  [[nodiscard]] std::uint64_t trim_limit(const Record& record, std::uint64_t wanted) const;

  void step() {
    if (publisher_) publisher_->step();
    if (!entities_.empty()) advance();
  }
  [[nodiscard]] Time next_deadline() const {
    const Time publishes = publisher_ ? publisher_->next_deadline() : kNever;
    if (entities_.empty()) return publishes;
    return has_work() ? context_.now : std::min(next_sweep_, publishes);
  }

 private:
  struct Followed;
  // The asks with one request.
  struct Reader {
    enum class Stage : std::uint8_t { due, queued, waiting, answered };

    std::weak_ptr<Followed> entity;
    wire::EventsRequest request;
    std::vector<ReplyAddress> callers;
    Time until{};
    std::uint64_t awaited = 0;  // a revision that has to be committed first
    Stage stage = Stage::due;
  };
  struct Followed {
    DurableShard& shard;
    const std::string id;
    std::uint64_t epoch = 0;  // of the one lease that it lasts for; 0 until that is granted
    std::uint32_t database = 0;
    bool has_left = false;  // a split or merge before that grant has put it into another shard
    std::uint64_t commits = 0;
    std::optional<wire::EventPosition> end{};  // of the history, until the next commit
    // The lowest revisions that followers have named in this period, and in the one before.
    std::array<std::uint64_t, 2> lowest{UINT64_MAX, UINT64_MAX};
    std::vector<std::shared_ptr<Reader>> readers{};
  };
  struct Read {
    std::shared_ptr<Reader> reader;
    std::uint64_t committed = 0, commits = 0;  // of the entity, when it began
  };
  struct Queue {
    std::deque<std::weak_ptr<Reader>> readers;
    bool busy = false;
  };
  using Key = std::pair<std::uint64_t, std::string_view>;  // the shard, and Followed::id

  [[nodiscard]] bool has_work() const;
  void wake(const Record& record);
  void queue_due(Followed& entity);
  void advance();
  void sweep();
  void send_reads(std::uint32_t database);
  void on_slice(const Read& read, JournalSlice slice);
  void anchor(const std::shared_ptr<Reader>& reader, std::uint64_t revision);
  void answer_with_anchor(const std::shared_ptr<Reader>& reader, Record& record,
                          std::uint64_t revision);
  void read_again(Reader& reader);
  // `written`: the record whose open write the answer depends on.
  void answer_if_leased(const std::shared_ptr<Reader>& reader, Result<std::string> outcome,
                        std::optional<std::weak_ptr<Record>> written = {});
  void answer(Reader& reader, const Result<std::string>& outcome);
  // Whether the reader is unanswered, and its entity still has its lease. Without the lease, it is
  // told to ask again.
  bool may_go_on(Reader& reader);
  [[nodiscard]] static bool has_lost_lease(const Followed& entity);
  [[nodiscard]] std::pair<std::uint64_t, std::uint64_t> lease_counts() const {
    return {leases_.grants(), leases_.held()};
  }

  DataContext& context_;
  Calls& calls_;
  Links& links_;
  StoreLink& link_;
  DurableTable& table_;
  Leases& leases_;
  Loader& loader_;
  std::unique_ptr<EventPublisher> publisher_;  // null without a PUB port
  std::map<Key, std::shared_ptr<Followed>> entities_;
  std::map<std::uint32_t, Queue> queues_;  // by database
  std::size_t open_ = 0;
  std::pair<std::uint64_t, std::uint64_t> swept_leases_;
  Time next_sweep_{}, next_period_{};
};

}  // namespace shardbus::runtime
