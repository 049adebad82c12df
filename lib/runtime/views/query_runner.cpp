#include "runtime/views/query_runner.hpp"

#include <algorithm>

#include "base/hash.hpp"
#include "base/random.hpp"
#include "runtime/views/view_json.hpp"
#include "wire/writer.hpp"

namespace shardbus::runtime {

class PageWriter {
 public:
  explicit PageWriter(const QueryRequest& request) : request_(request) {}

  // One more view of the largest size still fits into a frame.
  [[nodiscard]] bool full() const { return count_ == request_.limit || rows_.size() >= 512U << 10; }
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

namespace {

constexpr std::uint32_t kScanRowsMax = 4096;
// Of all sorts. A large one has a file, or is still being filled.
constexpr std::size_t kSortsMax = 4096, kLargeSortsMax = 16;
constexpr std::size_t kSmallSortBytesMax = std::size_t{64} << 20;
constexpr std::uint64_t kSortFileBytesMax = std::uint64_t{4} << 30;

std::string packed_view_of(const store::ScanPage::Entry& entry) {
  Result<std::string> view = view_from_json(entry.view);
  if (view) return std::move(*view);
  throw ResultError({Errc::store_corrupt,
                     "the stored view of " + entry.id +
                         " is damaged; passivate the entity, and run `shardbusctl reindex`"});
}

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
  QueryCursor cursor = QueryCursor::of(request).value();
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
  sort.continued = cursor.last.has_value() || request.limit == 1000;
  if (!sort.complete) fill(sort, request, source);

  PageWriter page(request);
  if (sort.complete && take_rows(sort, request, source, cursor, page))
    return {page.finish(nullptr), !sort.found};
  if (make_room(sort)) {
    sorts_.insert(std::move(held));
  } else if (!sort.complete) {
    throw ResultError({Errc::overloaded, "too many sorted queries are running; try again later"});
  }
  return {page.finish(&cursor)};
}

// True: the result has no further row.
bool QueryRunner::take_rows(Sort& sort, const QueryRequest& request, const Source& source,
                            QueryCursor& cursor, PageWriter& page) {
  RowSorter& rows = sort.rows;
  if (sort.passed && (!cursor.last || rows.precedes(*cursor.last, *sort.passed))) {
    rows.rewind();  // a page is asked for again
    sort.passed.reset();
    sort.passed_ids = 0;
  }
  if (cursor.progress) cursor.progress->node = source.node;
  for (std::uint32_t taken = 1;; ++taken, rows.pop()) {
    const SortedRow* const row = rows.front();
    const bool is_new = row == nullptr || !cursor.last || rows.precedes(*cursor.last, *row);
    if (is_new && cursor.progress && cursor.progress->passed != sort.passed_ids) {
      throw ResultError({Errc::revision_conflict,
                         "the sorted result of this query is gone, and its rows have changed "
                         "since; start it again"});
    }
    if (row == nullptr) return true;
    if (page.full() || (taken % kScanRowsMax == 0 && source.must_yield())) return false;
    sort.passed = SortedRow{row->key, row->id};
    sort.passed_ids += Random(fnv1a64(row->id)).next();  // plain sums of that hash collide
    if (!is_new) continue;
    page.add(row->id, row->view);
    cursor.last = sort.passed;
    // Ids alone never change their order.
    if (request.declared.is_defined() && !request.order_by.empty())
      cursor.progress = {source.node, sort.passed_ids};
  }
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
        key = FieldValue(field_of(view, request.order_by), request.order_reading)
                  .sort_key(request.descending);
      sort.rows.add({std::move(key), std::move(entry.id), std::move(view)});
    }
    if (sort.rows.file_bytes() > kSortFileBytesMax)
      throw ResultError({Errc::too_large, "a sorted result may have 4 GiB; add conditions"});
    sort.from = std::move(found.next);
    sort.complete = sort.from.empty();
  } while (!sort.complete && !source.must_yield());
  if (sort.complete) sort.rows.rewind();
}

// Many callers want only a first page, so a result gives way at any time, but only to one of its
// own size. A scan in progress does not, or a crowd of queries could keep each other from ending.
bool QueryRunner::make_room(const Sort& current) {
  const bool large = current.is_large();
  const auto bytes_of = [large](const Sort& one) -> std::uint64_t {
    return large ? one.rows.file_bytes() : one.rows.memory_bytes();
  };
  while (true) {
    std::uint64_t bytes = bytes_of(current);
    std::size_t count = 0;
    auto oldest = sorts_.end();
    for (auto at = sorts_.begin(); at != sorts_.end(); ++at) {
      const Sort& one = at->second;
      if (one.is_large() != large) continue;
      bytes += bytes_of(one) + at->first.second.size();
      ++count;
      const bool yields = one.complete || current.used - one.used > std::chrono::seconds(10);
      if (yields && (oldest == sorts_.end() || one.yields_before(oldest->second))) oldest = at;
    }
    if (large ? count < kLargeSortsMax && bytes <= kSortFileBytesMax
              : count < kSortsMax && bytes <= kSmallSortBytesMax)
      return true;
    if (oldest == sorts_.end()) return false;
    sorts_.erase(oldest);
  }
}

}  // namespace shardbus::runtime
