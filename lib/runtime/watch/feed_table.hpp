// The feeds of one side of a watch: their limits, their answers and their expiry.
#pragma once

#include <memory>

#include "runtime/watch/waiting_callers.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::runtime {

// Every waiter whose caller is still there gets one answer. Events only take notes, and `step` acts
// on them, so a handler or a callback may cause any event.
//
// A failed read ends its feed. Watchers then try again, which is the only retry that there is.
class FeedTable {
 public:
  static constexpr std::size_t kWaitersMax = 262144;
  static constexpr std::size_t kBytesMax = std::size_t{256} << 20;

  FeedTable(DataContext& context, const RoutingParts& parts, Router& router)
      : context_(context), callers_(context, parts), asks_(parts.asks), router_(router) {}
  virtual ~FeedTable() = default;

  [[nodiscard]] bool has_work() const { return !touched_.empty(); }
  // Sends what is due, and begins reads.
  void step();
  void tick();
  [[nodiscard]] Time next_deadline() const { return entries_.empty() ? kNever : next_sweep_; }
  // The node sends nothing any more.
  virtual void close();
  [[nodiscard]] std::size_t waiters() const { return waiters_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 protected:
  using Waiter = WaitingCallers::Waiter;
  struct Key {
    std::uint64_t shard = 0;  // on the owner's side
    std::string id{}, type{}, method{}, payload{};
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Entry : std::enable_shared_from_this<Entry> {
    Entry(Key of, core::Feed empty) : key(std::move(of)), feed(std::move(empty)) {}
    virtual ~Entry() = default;

    const Key key;
    core::Feed feed;
    Time used{};
    bool touched = false;
    std::optional<Status> ending;   // ok: its watchers should only ask again
    std::vector<Waiter> dismissed;  // to be told the same
  };
  using Entries = std::map<Key, std::shared_ptr<Entry>>;
  using OnReply = std::function<void(Entry&, const ReplyView&)>;

  virtual std::shared_ptr<Entry> make_entry(const Key& key, core::Feed feed) = 0;
  // Begins a read if one is needed.
  virtual void advance(Entry& entry) = 0;

  // Has the sender of `ask` wait, or refuses it.
  void add(std::uint64_t shard, const wire::Message& ask, Waiter waiter);
  // `done` gets the reply if it is no error, and that read of the feed is still open.
  void send(Entry& entry, std::uint64_t read, const Outgoing& ask, milliseconds timeout,
            OnReply done);
  void end_read(Entry& entry, std::optional<std::string_view> value);
  void end(Entry& entry, Status why);
  void touch(Entry& entry);
  void dismiss(Entry& entry, const core::Feed::Filter& filter);
  void cancel(Entry& entry, const core::Feed::Name& name);
  [[nodiscard]] Entries& entries() { return entries_; }

  DataContext& context_;

 private:
  static std::size_t bytes_of(const Key& key);
  void serve(Entry& entry);
  void answer(const Waiter& waiter, const ReplyView& reply) { callers_.answer(waiter, reply); }
  void answer_without_value(const Waiter& waiter, const Status& why);

  WaitingCallers callers_;
  AskTable& asks_;
  Router& router_;
  Entries entries_;
  std::vector<std::shared_ptr<Entry>> touched_;
  std::uint64_t feeds_ = 0;
  std::size_t waiters_ = 0, bytes_ = 0;
  Time next_sweep_{};
};

}  // namespace shardbus::runtime
