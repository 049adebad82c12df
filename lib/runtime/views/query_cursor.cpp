#include "runtime/views/query_cursor.hpp"

#include "base/hash.hpp"

namespace shardbus::runtime {

Result<QueryCursor> QueryCursor::of(const QueryRequest& request) {
  std::string order =
      request.type + (request.descending ? '\1' : '\0') + std::string(request.order_by);
  // Keys that were made under another declaration are in another order.
  if (const TextReading reading = request.order_reading; reading.declared)
    order += {'\0', reading.as_number ? 'n' : '-', reading.as_time ? 't' : '-'};
  QueryCursor cursor{fnv1a64(order) >> 32U};
  if (!request.after) return cursor;
  if (!request.views) return QueryCursor{.last = SortedRow{{}, std::string(*request.after)}};
  wire::Cursor in(*request.after);
  const bool same = in.uint() == cursor.order;
  cursor.sort = in.uint(UINT64_MAX);
  if (in.remaining() > 0)
    cursor.last = SortedRow{std::string(in.bytes(SIZE_MAX)), std::string(in.bytes(SIZE_MAX))};
  if (in.ok() && in.remaining() > 0)
    cursor.progress = Progress{in.uint(UINT64_MAX), in.uint(UINT64_MAX)};
  if (same && in.ok() && in.remaining() == 0) return cursor;
  return Status(Errc::invalid_argument,
                "`after` is not the `next` of a page of this query; start without it");
}

std::string QueryCursor::bytes() const {
  std::string packed;
  wire::Writer out(packed);
  out.uint(order);
  out.uint(sort);
  if (!last) return packed;
  out.bin(last->key);
  out.bin(last->id);
  if (progress) {
    out.uint(progress->node);
    out.uint(progress->passed);
  }
  return packed;
}

}  // namespace shardbus::runtime
