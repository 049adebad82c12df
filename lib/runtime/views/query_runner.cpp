#include "runtime/views/query_runner.hpp"

#include <algorithm>

#include "base/hash.hpp"
#include "runtime/views/view_json.hpp"
#include "wire/cursor.hpp"
#include "wire/writer.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kScanRowsMax = 4096;
constexpr std::size_t kSortsMax = 16;
constexpr std::uint64_t kSortFileBytesMax = std::uint64_t{4} << 30;  // of all sorts

// What `next` and `after` of a query contain.
struct QueryCursor {
  static QueryCursor of(const QueryRequest& request) {
    const std::string order =
        request.type + (request.descending ? '\1' : '\0') + std::string(request.order_by);
    QueryCursor cursor{fnv1a64(order) >> 32U};
    if (!request.after) return cursor;
    if (!request.views) return {.last = SortedRow{{}, std::string(*request.after)}};
    wire::Cursor in(*request.after);
    const bool same = in.uint() == cursor.order;
    cursor.sort = in.uint(UINT64_MAX);
    if (in.remaining() > 0)
      cursor.last = SortedRow{std::string(in.bytes(SIZE_MAX)), std::string(in.bytes(SIZE_MAX))};
    if (same && in.ok() && in.remaining() == 0) return cursor;
    throw ResultError({Errc::invalid_argument,
                       "`after` is not the `next` of a page of this query; start without it"});
  }

  [[nodiscard]] std::string bytes() const {
    std::string packed;
    wire::Writer out(packed);
    out.uint(order);
    out.uint(sort);
    if (last) {
      out.bin(last->key);
      out.bin(last->id);
    }
    return packed;
  }

  std::uint64_t order = 0;          // a hash of the type and the order
  std::uint64_t sort = 0;           // 0: by id
  std::optional<SortedRow> last{};  // without its view
};

class PageWriter {
 public:
  explicit PageWriter(const QueryRequest& request) : request_(request) {}

  // One more view of the largest size still fits into a frame.
  [[nodiscard]] bool full() const { return count_ == request_.limit || rows_.size() >= 512U << 10; }
  void add(std::string_view id, std::string_view view) {
    wire::Writer out(rows_);
    if (request_.views) out.array(2);
    out.bin(id);
    out.raw(view);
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

std::string packed_view_of(const store::ScanPage::Entry& entry) {
  Result<std::string> view = view_from_json(entry.view);
  if (view) return std::move(*view);
  throw ResultError({Errc::store_corrupt,
                     "the stored view of " + entry.id +
                         " is damaged; passivate the entity, and run `shardbusctl reindex`"});
}

// Each scan is twice as long as the last, so a page reads at most about twice what it passes.
QueryRunner::Page page_by_id(const QueryRequest& request, const QueryRunner::Source& source) {
  QueryCursor cursor = QueryCursor::of(request);
  store::Scan range{request.type, request.views, cursor.last ? cursor.last->id + '\0' : "",
                    std::max(request.limit + 1, request.where.empty() ? 0U : 256U)};
  PageWriter page(request);
  std::optional<std::string> passed;
  do {
    store::ScanPage found = source.scan(range);
    for (store::ScanPage::Entry& entry : found.entries) {
      const std::string view = request.views ? packed_view_of(entry) : "";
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

}  // namespace

Result<QueryRunner::Page> QueryRunner::run(Time now, const QueryRequest& request,
                                           const Source& source) {
  try {
    return request.sorts() ? sorted_page(now, request, source) : page_by_id(request, source);
  } catch (const ResultError& error) {
    return error.status();
  }
}

void QueryRunner::expire(Time now) {
  std::erase_if(sorts_,
                [now](const auto& one) { return now - one.second.used > std::chrono::minutes(1); });
}

QueryRunner::Page QueryRunner::sorted_page(Time now, const QueryRequest& request,
                                           const Source& source) {
  QueryCursor cursor = QueryCursor::of(request);
  if (cursor.sort == 0) cursor.sort = ++last_number_;
  SortName name{cursor.sort, {}};
  wire::Writer query(name.second);
  query.str(request.type);
  query.str(request.order_by);
  query.boolean(request.descending);
  query.raw(request.packed_where);
  auto held = sorts_.extract(sorts_.try_emplace(name, request.descending).first);
  Sort& sort = held.mapped();
  sort.used = now;
  if (!sort.complete) fill(sort, request, source);

  RowSorter& rows = sort.rows;
  if (sort.passed && (!cursor.last || rows.precedes(*cursor.last, *sort.passed))) {
    rows.rewind();  // a page is asked for again
    sort.passed.reset();
  }
  PageWriter page(request);
  for (std::uint32_t taken = 1; sort.complete; ++taken, rows.pop()) {
    const SortedRow* const row = rows.front();
    if (row == nullptr) return {page.finish(nullptr), !sort.found};
    if (page.full() || (taken % kScanRowsMax == 0 && source.must_yield())) break;
    sort.passed = SortedRow{row->key, row->id};
    if (cursor.last && !rows.precedes(*cursor.last, *row)) continue;
    page.add(row->id, row->view);
    cursor.last = sort.passed;
  }
  if (make_room(sort)) {
    sorts_.insert(std::move(held));
  } else if (!sort.complete) {
    throw ResultError({Errc::overloaded, "too many sorted queries are running; try again later"});
  }
  return {page.finish(&cursor)};
}

void QueryRunner::fill(Sort& sort, const QueryRequest& request, const Source& source) {
  do {
    store::ScanPage found = source.scan({request.type, true, sort.from, kScanRowsMax});
    for (store::ScanPage::Entry& entry : found.entries) {
      sort.found = true;
      std::string view = packed_view_of(entry);
      if (!request.matches(view)) continue;
      std::string key;
      if (!request.order_by.empty())
        key = FieldValue::at(view, request.order_by).sort_key(request.descending);
      sort.rows.add({std::move(key), std::move(entry.id), std::move(view)});
    }
    if (sort.rows.file_bytes() > kSortFileBytesMax)
      throw ResultError({Errc::too_large, "a sorted result may have 4 GiB; add conditions"});
    sort.from = std::move(found.next);
    sort.complete = sort.from.empty();
  } while (!sort.complete && !source.must_yield());
  if (sort.complete) sort.rows.rewind();
}

// Many callers want only a first page, so a result gives way at any time. A scan in progress does
// not, or a crowd of queries could keep each other from ever ending.
bool QueryRunner::make_room(const Sort& current) {
  while (true) {
    std::uint64_t bytes = current.rows.file_bytes();
    auto oldest = sorts_.end();
    for (auto at = sorts_.begin(); at != sorts_.end(); ++at) {
      const Sort& one = at->second;
      bytes += one.rows.file_bytes();
      const bool yields = one.complete || current.used - one.used > std::chrono::seconds(10);
      if (yields && (oldest == sorts_.end() || one.used < oldest->second.used)) oldest = at;
    }
    if (sorts_.size() < kSortsMax && bytes <= kSortFileBytesMax) return true;
    if (oldest == sorts_.end()) return false;
    sorts_.erase(oldest);
  }
}

}  // namespace shardbus::runtime
