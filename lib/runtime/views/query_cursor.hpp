// What `next` and `after` of a query contain.
#pragma once

#include "runtime/views/query_request.hpp"
#include "runtime/views/row_sorter.hpp"

namespace shardbus::runtime {

struct QueryCursor {
  // Lets a sorted query of a defined type give each entity once, although its rows change.
  struct Progress {
    std::uint64_t node = 0;    // the key of the one that has the sorted result
    std::uint64_t passed = 0;  // the sum of the hashes of the ids up to `last`
  };

  // Errors: invalid_argument.
  static Result<QueryCursor> of(const QueryRequest& request);
  [[nodiscard]] std::string bytes() const;

  std::uint64_t order = 0;             // a hash of the type and the order
  std::uint64_t sort = 0;              // 0: by id
  std::optional<SortedRow> last{};     // without its view
  std::optional<Progress> progress{};  // only with `last`; a node of 0.3.0 refuses it
};

}  // namespace shardbus::runtime
