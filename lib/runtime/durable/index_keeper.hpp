// Knows the indexes of each type, for the commits of this node and for its store's builder.
#pragma once

#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/store_link.hpp"
#include "runtime/views/view_index.hpp"

namespace shardbus::runtime {

// The store works only on types of which this node holds a lease. So a node that was started on a
// copy of the database never writes to that.
class IndexKeeper {
 public:
  IndexKeeper(DataContext& context, Catalog& catalog, const StoreLink& link,
              const DurableTable& table)
      : context_(context),
        catalog_(catalog),
        table_(table),
        store_(dynamic_cast<IndexStore*>(&link.store())) {}

  // None if the store cannot take keys. The result is valid until the next call.
  const ViewIndexes& of(const TypeInfo& type);
  // It has no deadline of its own, because the renewal of any lease causes a pass.
  void step() {
    if (next_look_ <= context_.now) look();
  }

 private:
  struct Known {
    std::uint64_t generation = 0;  // of the type's releases
    ViewIndexes indexes;
    bool ever_indexed = false;  // so the store may have some to remove
  };

  void look();

  DataContext& context_;
  Catalog& catalog_;
  const DurableTable& table_;
  IndexStore* const store_;
  std::map<std::uint32_t, Known> known_;  // by type
  Time next_look_{};
};

}  // namespace shardbus::runtime
