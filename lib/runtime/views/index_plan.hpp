// Which parts of an index hold every row that a query may match.
#pragma once

#include "runtime/views/query_request.hpp"

namespace shardbus::runtime {

// The ranges are disjoint. They may hold further rows, so each row is checked again.
struct IndexPlan {
  // `field` and `id`: each range has the query's order, so only its first entries are needed.
  enum class Order : std::uint8_t { none, field, id };

  const ViewIndex* index = nullptr;  // of the request
  std::vector<IndexRead::Range> ranges{};
  Order order = Order::none;
  std::size_t fixed = 0;    // fields that the conditions limit to single values
  bool bounded = false;     // they limit the next field too
  bool has_groups = false;  // the fields before the last have several values
};

// One for each index that helps, the most promising first.
std::vector<IndexPlan> plans_for(const QueryRequest& request);

}  // namespace shardbus::runtime
