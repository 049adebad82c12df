// Queries of the C API.
#include <span>

#include "capi/boundary.hpp"
#include "shardbus/query.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_rows {
  shardbus::FirstRows unread;
  shardbus::ViewRow last{};
  shardbus_row shown{};  // points into `last`
};

namespace shardbus::capi {
namespace {

ViewQuery view_query_of(const shardbus_query& given) {
  ViewQuery query{.descending = given.descending != 0};
  if (given.where_count > 0) required(given.where, "query.where");
  for (const shardbus_condition& one : std::span(given.where, given.where_count)) {
    ViewCondition& condition = query.where.emplace_back();
    condition.field = required(one.field, "condition.field");
    condition.op = required(one.op, "condition.op");
    condition.value = packed_value(one.value, "condition.value");
  }
  set_given(query.order_by, given.order_by);
  set_given(query.page_size, given.page_size);
  set_given(query.timeout, std::min<std::uint64_t>(given.timeout_ms, UINT32_MAX));
  return query;
}

}  // namespace
}  // namespace shardbus::capi

namespace capi = shardbus::capi;

shardbus_errc shardbus_rows_open(shardbus_caller* caller, const shardbus_query* query,
                                 shardbus_rows** out) {
  return capi::guarded([&] {
    *capi::required(out, "out") = nullptr;
    const shardbus_query read = capi::read_sized(query, "query");
    shardbus::ViewRows all(capi::required(caller, "caller")->via,
                           capi::required(read.type, "query.type"), capi::view_query_of(read));
    *out = new shardbus_rows{std::move(all).limit(read.limit == 0 ? UINT64_MAX : read.limit)};
    return shardbus::Status();
  });
}

shardbus_errc shardbus_rows_next(shardbus_rows* rows, const shardbus_row** row) {
  return capi::guarded([&] {
    *capi::required(row, "row") = nullptr;
    if (auto next = capi::required(rows, "rows")->unread.next()) {
      rows->last = std::move(next->value());
      rows->shown = {capi::bytes_of(rows->last.id), capi::bytes_of(rows->last.view)};
      *row = &rows->shown;
    }
    return shardbus::Status();
  });
}

void shardbus_rows_free(shardbus_rows* rows) {
  delete rows;
}
