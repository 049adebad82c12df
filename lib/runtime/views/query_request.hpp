// The payloads of `query` and `stored_ids` (VIEWS.md).
#pragma once

#include <vector>

#include "runtime/views/condition.hpp"
#include "runtime/views/view_index.hpp"
#include "shardbus/status.hpp"

namespace shardbus::runtime {

// Borrows its payload.
struct QueryRequest {
  // One more view of the largest size still fits into a frame.
  static constexpr std::size_t kPageBytes = 512U << 10;

  // Errors: invalid_argument.
  static Result<QueryRequest> parse(std::string_view payload, bool views,
                                    DeclaredView declared = {});
  [[nodiscard]] bool matches(std::string_view view) const;
  // Whether the order differs from that of the store.
  [[nodiscard]] bool sorts() const { return !order_by.empty() || descending; }
  // Whether the caller seems to want all rows.
  [[nodiscard]] bool is_export() const { return limit == 1000; }
  [[nodiscard]] std::string sort_key(std::string_view view) const;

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
  ViewIndexes indexes{};  // of the same releases
  bool explain = false;
};

// Throws ResultError (store_corrupt).
std::string packed_view_of(const std::string& id, std::string_view json);

}  // namespace shardbus::runtime
