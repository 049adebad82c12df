// The payloads of `query` and `stored_ids` (VIEWS.md).
#pragma once

#include <vector>

#include "runtime/views/condition.hpp"
#include "shardbus/status.hpp"

namespace shardbus::runtime {

// Borrows its payload.
struct QueryRequest {
  // Errors: invalid_argument.
  static Result<QueryRequest> parse(std::string_view payload, bool views,
                                    DeclaredView declared = {});
  [[nodiscard]] bool matches(std::string_view view) const;
  // Whether the order differs from that of the store.
  [[nodiscard]] bool sorts() const { return !order_by.empty() || descending; }

  bool views = true;  // false: only the stored ids
  std::string type{};
  std::vector<Condition> where{};
  std::string_view packed_where{};
  std::string_view order_by{};
  bool descending = false;
  std::uint32_t limit = 1000;
  std::optional<std::string_view> after{};
  TextReading order_reading{};
  DeclaredView declared{};
};

}  // namespace shardbus::runtime
