// What the classes of this folder use of the node, and what they keep for each entity.
#pragma once

#include <list>

#include "core/subscription/delivery_plan.hpp"
#include "runtime/durable/loader.hpp"
#include "runtime/durable/position_rows.hpp"

namespace shardbus::subscription {

using runtime::DurableShard;
using runtime::Record;

struct Parts : runtime::Loader::Parts {
  // The shards of the type whose leases this node has.
  [[nodiscard]] std::vector<DurableShard*> served_shards(const std::string& type) const;
  // Likewise, but none unless it stores events.
  [[nodiscard]] std::vector<DurableShard*> source_shards(const std::string& type) const;
  // Null unless this node has the lease.
  [[nodiscard]] DurableShard* served(const runtime::TypeInfo& type, ShardId shard) const;
  // Likewise. Its owner does the work that concerns the whole type.
  [[nodiscard]] const DurableShard* first_shard(const std::string& type) const;
  [[nodiscard]] bool has_first_shard(const std::string& type) const {
    return first_shard(type) != nullptr;
  }
  // Whether some member hosts the type, with events.
  [[nodiscard]] bool has_source(const std::string& type) const {
    return catalog.stores_events(type);
  }
  // Asks each member's `$node`, this one's too. `done` follows the last `each`.
  void ask_members(std::string_view method, std::string_view payload,
                   const std::function<void(const std::string& name, const ReplyView&)>& each,
                   const std::function<void()>& done) const;
  // See BacklogReader.
  [[nodiscard]] std::vector<DatabaseServer> servers() const {
    return dynamic_cast<const BacklogReader&>(link.store()).servers();
  }
  // The asks that one subscription may have open.
  [[nodiscard]] std::size_t window() const;
  // By the store's clock, so only while this node has a lease.
  [[nodiscard]] std::int64_t now_ms() const { return link.store_time(context.app_now()); }

  runtime::DataContext& context;
  runtime::Catalog& catalog;
  runtime::Links& links;
  runtime::Loader& loader;
  runtime::Outbox::Ask ask;
};

struct Lane;

// Like the rest of a record, it includes the changes that are not committed yet.
class EntityPositions final : public runtime::RecordPositions {
 public:
  struct Marked {
    Mark mark;
    std::shared_ptr<Lane> lane{};  // see Flow
  };
  struct Received {
    Cursor applied{};
    Cursor started{};        // by the latest turn with an event of that source
    std::uint64_t turn = 0;  // its number
  };

  // Adds them if the record has none.
  static EntityPositions& of(Record& record);
  // Null if the record has no mark for that type.
  static Marked* find(Record& record, std::string_view receiver);
  [[nodiscard]] bool is_sending() const override;

  std::list<Marked> marks;  // trimming may add one while another is in use
  std::vector<Origin> origins;
  std::map<std::string, Received, std::less<>> cursors;  // by cursor_name
};

}  // namespace shardbus::subscription
