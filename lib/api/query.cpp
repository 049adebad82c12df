#include "shardbus/query.hpp"

#include <algorithm>

#include "wire/fields.hpp"

namespace shardbus {

std::string detail::query_payload(const std::string& type, const ViewQuery& query, bool explain) {
  std::string payload;
  wire::Writer out(payload);
  out.map(explain ? 7 : 6);
  if (explain) {
    out.str("explain");
    out.boolean(true);
  }
  out.str("type");
  out.str(type);
  out.str("where");
  out.array(query.where.size());
  for (const ViewCondition& condition : query.where) {
    out.array(3);
    out.str(condition.field);
    out.str(condition.op);
    out.raw(condition.value.empty() ? pack_nothing() : condition.value);
  }
  out.str("order_by");
  query.order_by.empty() ? out.nil() : out.str(query.order_by);
  out.str("descending");
  out.boolean(query.descending);
  out.str("limit");
  out.uint(query.page_size);
  out.str("after");
  query.after.empty() ? out.nil() : out.bin(query.after);
  return payload;
}

namespace {

Result<ViewPage> read_view_page(std::string_view reply) {
  ViewPage page;
  wire::Cursor in(reply);
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const std::string_view key = in.bytes(reply.size());
    if (key == "rows") {
      wire::read_list(in, UINT32_MAX, page.rows, [&](ViewRow& row) {
        wire::read_array(in, 2, [&] {
          row.id = in.bytes(reply.size());
          row.view = in.raw();
        });
      });
    } else if (key != "next") {
      in.skip();
    } else if (!in.take_nil()) {
      page.next = in.bytes(reply.size());
    }
  }
  if (!in.ok()) return Status(Errc::decode_failed, "the node's reply to a query is malformed");
  return page;
}

}  // namespace

Result<ViewPage> ViewRows::next_page() {
  if (ended_) return ViewPage{};
  const auto reply = via_->ask_and_wait(
      {"$node", "", "query", detail::query_payload(type_, query_)}, query_.timeout);
  if (!reply && reply.error().code() == Errc::no_such_method)
    return Status(Errc::version_mismatch, "the node has no queries; upgrade it");
  if (!reply) return reply.error();
  Result<ViewPage> page = read_view_page(*reply);
  if (!page) return page;
  query_.after = page->next;
  ended_ = page->next.empty();
  return page;
}

std::optional<Result<ViewRow>> ViewRows::next() {
  while (unread_.empty()) {
    if (ended_) return std::nullopt;
    Result<ViewPage> page = next_page();
    if (!page) return Result<ViewRow>(page.error());
    unread_ = std::move(page->rows);
    std::ranges::reverse(unread_);
  }
  Result<ViewRow> row = std::move(unread_.back());
  unread_.pop_back();
  return row;
}

}  // namespace shardbus
