#include "runtime/views/query_runner.hpp"

#include <algorithm>

#include "wire/writer.hpp"

namespace shardbus::runtime {
namespace {

class PageWriter {
 public:
  explicit PageWriter(const QueryRequest& request) : request_(request) {}

  [[nodiscard]] bool full() const {
    return count_ == request_.limit || rows_.size() >= QueryRequest::kPageBytes;
  }
  void add(std::string_view id, std::string_view view) {
    wire::Writer out(rows_);
    if (request_.views) out.array(2);
    out.bin(id);
    out.raw(request_.views ? request_.declared.restored(view) : "");
    ++count_;
  }
  // Null: there is no next page.
  [[nodiscard]] std::string finish(const QueryCursor* next) const {
    std::string reply;
    wire::Writer out(reply);
    out.map(2);
    out.str(request_.views ? "rows" : "ids");
    out.array(count_);
    out.raw(rows_);
    out.str("next");
    next == nullptr ? out.nil() : out.bin(request_.views ? next->bytes() : next->last->id);
    return reply;
  }

 private:
  const QueryRequest& request_;
  std::string rows_;
  std::uint32_t count_ = 0;
};

constexpr std::uint32_t kScanRowsMax = 4096;

// Each scan is twice as long as the last, so a page reads at most about twice what it passes.
QueryRunner::Page page_by_id(const QueryRequest& request, const QueryRunner::Source& source) {
  QueryCursor cursor = QueryCursor::of(request).value();
  store::Scan range{request.type, request.views, cursor.last ? cursor.last->id + '\0' : "",
                    std::max(request.limit + 1, request.where.empty() ? 0U : 256U)};
  PageWriter page(request);
  std::optional<std::string> passed;
  do {
    store::ScanPage found = source.scan(range);
    for (store::ScanPage::Entry& entry : found.entries) {
      const std::string view = request.views ? packed_view_of(entry.id, entry.view) : "";
      if (request.matches(view)) {
        if (page.full()) {
          cursor.last = SortedRow{{}, *passed};
          return {page.finish(&cursor)};
        }
        page.add(entry.id, view);
      }
      passed = std::move(entry.id);
    }
    if (found.next.empty()) return {page.finish(nullptr), !passed && !request.after};
    range.from = std::move(found.next);
    range.limit = std::min(2 * range.limit, kScanRowsMax);
    // The scan may have ended on a row that it did not return.
    const bool follows_row = range.from.ends_with('\0');
    if (follows_row || passed)
      cursor.last =
          SortedRow{{}, follows_row ? range.from.substr(0, range.from.size() - 1) : *passed};
  } while (!cursor.last || (!page.full() && !source.must_yield()));
  return {page.finish(&cursor)};
}

// An id never changes its place, so these pages need no kept result.
QueryRunner::Page page_by_id(const QueryRequest& request, QueryCursor cursor,
                             const IndexedRows& found) {
  PageWriter page(request);
  for (const IndexedRows::Row& row : found.rows) {
    if (!row.matches || (cursor.last && !row_precedes(*cursor.last, row, request.descending)))
      continue;
    if (page.full()) return {page.finish(&cursor)};
    page.add(row.id, row.view);
    cursor.last = SortedRow{{}, row.id};
  }
  cursor.last = found.horizon;
  return {page.finish(cursor.last ? &cursor : nullptr)};
}

// Without an index, a first call reads one page of the type, and later ones go on from there.
void extend_result(SortedResult& result, const QueryRequest& request,
                   const QueryRunner::Source& source, const QueryCursor& cursor) {
  if (!result.is_scanning()) {
    auto found =
        IndexSearch(request, source.read_index)
            .from_start(result.horizon() ? result.horizon() : cursor.last, 8 * result.rows_seen());
    if (found) return result.add(std::move(*found), request);
  }
  result.add(source.scan({request.type, true, result.scan_from(), kScanRowsMax}), request,
             source.read_index);
}

// True: the result has no further row.
bool take_rows(SortedResult& result, const QueryRequest& request, const QueryRunner::Source& source,
               QueryCursor& cursor, PageWriter& page) {
  if (!result.is_scanning()) result.return_to(cursor.last);
  if (cursor.progress) cursor.progress->node = source.node;
  for (std::uint32_t taken = 1;; ++taken, result.pop()) {
    while (result.is_scanning() || (result.front() == nullptr && !result.is_whole())) {
      if (page.full()) return false;
      extend_result(result, request, source, cursor);
      if (result.is_scanning() && source.must_yield()) return false;
    }
    const SortedRow* const row = result.front();
    const bool is_new =
        row == nullptr || !cursor.last || row_precedes(*cursor.last, *row, request.descending);
    if (is_new && cursor.progress && cursor.progress->passed != result.passed_ids()) {
      throw ResultError({Errc::revision_conflict,
                         "the sorted result of this query is gone, and its rows have changed "
                         "since; start it again"});
    }
    if (row == nullptr) return true;
    if (page.full() || (taken % kScanRowsMax == 0 && source.must_yield())) return false;
    if (!is_new) continue;
    page.add(row->id, row->view);
    cursor.last = SortedRow{row->key, row->id};
    // Ids alone never change their order.
    if (request.declared.is_defined() && !request.order_by.empty())
      cursor.progress = {source.node, result.passed_ids() + SortedResult::hash_of(row->id)};
  }
}

ResultCache::Name result_name(const QueryRequest& request, const QueryCursor& cursor) {
  ResultCache::Name name{cursor.sort, {}};
  wire::Writer query(name.second);
  query.str(request.type);
  query.str(request.order_by);
  query.boolean(request.descending);
  query.raw(request.packed_where);
  return name;
}

// It searches as the first page would, because the choice of an index depends on the data.
QueryRunner::Page explain_query(const QueryRequest& request, const QueryRunner::Source& source) {
  IndexSearch search(request, source.read_index);
  const std::optional<IndexedRows> found = search.from_start({});
  QueryRunner::Page page;
  wire::Writer out(page.reply);
  out.map(4);
  out.str("index");
  if (found) {
    out.array(found->plan.index->fields.size());
    for (const ViewIndex::Field& field : found->plan.index->fields) out.str(field.name);
  } else {
    out.nil();
    const store::ScanPage first = source.scan({request.type, true, {}, 1});
    page.nothing_stored = first.entries.empty() && first.next.empty();
  }
  out.str("ordered");
  out.boolean(found ? found->plan.order != IndexPlan::Order::none : !request.sorts());
  out.str("entries");
  out.uint(search.entries_read());
  out.str("reason");
  out.str(found ? "" : search.reason());
  return page;
}

}  // namespace

Result<QueryRunner::Page> QueryRunner::run(Time now, const QueryRequest& request,
                                           const Source& source) {
  try {
    return request.explain ? explain_query(request, source) : page(now, request, source);
  } catch (const ResultError& error) {
    return error.status();
  }
}

QueryRunner::Page QueryRunner::page(Time now, const QueryRequest& request, const Source& source) {
  QueryCursor cursor = QueryCursor::of(request).value();
  auto result = std::make_unique<SortedResult>(request.descending);
  if (cursor.sort == 0) {
    IndexSearch search(request, source.read_index);
    auto found = cursor.last ? search.after(*cursor.last) : search.from_start({});
    if (found && found->plan.order == IndexPlan::Order::id)
      return page_by_id(request, cursor, *found);
    if (!found && !request.sorts()) return page_by_id(request, source);
    found ? result->add(std::move(*found), request)
          : result->add(source.scan({request.type, true, {}, kScanRowsMax}), request,
                        source.read_index);
    cursor.sort = ++last_number_;
    results_.take(result_name(request, cursor));  // a forged cursor may have had this number
  } else if (auto kept = results_.take(result_name(request, cursor))) {
    result = std::move(kept);
  }
  const bool continued = cursor.last.has_value() || request.is_export();
  PageWriter page(request);
  if (take_rows(*result, request, source, cursor, page))
    return {page.finish(nullptr), !result->may_have_views()};
  const bool is_scanning = result->is_scanning();
  if (!results_.keep(now, result_name(request, cursor), std::move(result), continued) &&
      is_scanning)
    throw ResultError({Errc::overloaded, "too many sorted queries are running; try again later"});
  return {page.finish(&cursor)};
}

}  // namespace shardbus::runtime
