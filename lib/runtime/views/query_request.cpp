#include "runtime/views/query_request.hpp"

#include <algorithm>
#include <set>

#include "runtime/views/view_json.hpp"
#include "wire/cursor.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {
namespace {

void require_of_query(bool holds, const std::string& otherwise) {
  if (!holds) throw ResultError({Errc::invalid_argument, otherwise});
}

std::string_view read_field_name(wire::Cursor& in) {
  const std::string_view name = in.text(256);
  require_of_query(!name.empty(), "a field's name must be text of 1 to 256 bytes");
  return name;
}

Condition read_condition(wire::Cursor& in, const DeclaredView& declared) {
  require_of_query(in.array() == 3, "each condition must be [field, operator, value]");
  const std::string_view field = read_field_name(in);
  const std::string_view sign = in.text(64);
  return Condition::of(field, sign, in.raw(), declared.field(field).value());
}

void read_order(wire::Cursor& in, QueryRequest& out) {
  out.order_by = read_field_name(in);
  require_of_query(!out.order_by.starts_with('-'),
                   "`order_by` starts with a minus; name the field alone, and set `descending`");
  const FieldType type = out.declared.field(out.order_by).value();
  require_of_query(type.is_scalar(), std::string(out.order_by) + " is " + type.text() +
                                         ", which has no order; sort by another field");
  out.order_reading = type.reading();
}

void read_query_key(std::string_view key, std::string_view value, QueryRequest& out) {
  wire::Cursor in(value);
  if (in.take_nil()) return;
  if (key == "type") {
    out.type = in.text(wire::kTypeBytesMax);
  } else if (key == "limit") {
    out.limit = static_cast<std::uint32_t>(in.uint(1000));
    require_of_query(in.ok() && out.limit > 0, "`limit` must be 1 to 1000");
  } else if (key == "after") {
    out.after = in.bytes(1024);
    require_of_query(in.ok(), "`after` must be the `next` of an earlier page");
  } else if (key == "where" && out.views) {
    out.packed_where = value;
    for (std::uint32_t left = in.array(32); left > 0; --left)
      out.where.push_back(read_condition(in, out.declared));
    require_of_query(in.ok(), "`where` must be a list of at most 32 conditions");
  } else if (key == "order_by" && out.views) {
    read_order(in, out);
  } else if ((key == "descending" || key == "explain") && out.views) {
    (key == "explain" ? out.explain : out.descending) = in.boolean();
    require_of_query(in.ok(), "`" + std::string(key) + "` must be true or false");
  } else {
    // Ignoring it could return rows that the caller meant to exclude.
    require_of_query(false, "a query has no key '" + std::string(key) + "'; check its spelling");
  }
}

}  // namespace

Result<QueryRequest> QueryRequest::parse(std::string_view payload, bool views,
                                         DeclaredView declared) {
  QueryRequest request{.views = views, .declared = std::move(declared)};
  try {
    require_of_query(payload.size() <= 65536, "a query may have 64 KiB; use shorter values");
    wire::Cursor in(payload);
    std::set<std::string_view> seen;  // an access check must not see another `type` than this does
    for (std::uint32_t left = in.map(); left > 0; --left) {
      const std::string_view key = in.text(64);
      const std::string_view value = in.raw();
      require_of_query(in.ok() && seen.insert(key).second,
                       "a query must be a map with distinct names as keys");
      read_query_key(key, value, request);
    }
    require_of_query(!request.type.empty(), "a query needs `type`, a name of 1 to 64 bytes");
  } catch (const ResultError& error) {
    return error.status();
  }
  return request;
}

bool QueryRequest::matches(std::string_view view) const {
  return std::ranges::all_of(where, [view](const Condition& one) { return one.holds_for(view); });
}

std::string QueryRequest::sort_key(std::string_view view) const {
  if (order_by.empty()) return {};
  return FieldValue(field_of(view, order_by), order_reading).sort_key(descending);
}

std::string packed_view_of(const std::string& id, std::string_view json) {
  Result<std::string> view = view_from_json(json);
  if (view) return std::move(*view);
  throw ResultError({Errc::store_corrupt,
                     "the stored view of " + id +
                         " is damaged; passivate the entity, and run `shardbusctl reindex`"});
}

}  // namespace shardbus::runtime
