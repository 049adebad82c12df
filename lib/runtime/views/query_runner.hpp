// Answers queries page by page. A store only lists views by id; they are filtered and sorted here,
// so all stores agree, and a write has no index of fields to maintain.
//
// A sorted query reads the type once, and its result is kept for the following pages. That is only
// a cache: a cursor also names the last row, from which any node can continue by reading again. For
// a defined type, that fails unless the same entities precede the row as before.
#pragma once

#include <functional>
#include <map>

#include "base/time.hpp"
#include "runtime/views/query_cursor.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus::runtime {

class PageWriter;

// Threads: one at a time.
class QueryRunner {
 public:
  struct Source {
    std::function<store::ScanPage(const store::Scan&)> scan;  // blocks; throws ResultError
    std::function<bool()> must_yield;                         // the page should end, however short
    std::uint64_t node = 0;                                   // the key of this one
  };
  struct Page {
    std::string reply;
    bool nothing_stored = false;  // of the whole type
  };

  // `seed` keeps the cursors of nodes apart.
  explicit QueryRunner(std::uint64_t seed) : last_number_(seed) {}

  // Errors: the store's, invalid_argument, overloaded, revision_conflict, too_large.
  Result<Page> run(Time now, const QueryRequest& request, const Source& source);
  // Drops the results that nobody has read for a minute.
  void expire(Time now);

 private:
  struct Sort {
    explicit Sort(bool descending) : rows(descending) {}
    [[nodiscard]] bool is_large() const { return !complete || rows.file_bytes() > 0; }
    [[nodiscard]] bool yields_before(const Sort& other) const {
      return std::pair(continued, used) < std::pair(other.continued, other.used);
    }

    RowSorter rows;
    std::string from;  // where its scan continues
    bool complete = false;
    bool found = false;               // any view, whether or not it matched
    std::optional<SortedRow> passed;  // the last row taken
    std::uint64_t passed_ids = 0;     // see QueryCursor::Progress
    bool continued = false;           // its caller has asked for a further page, or for a full one
    Time used{};
  };
  using SortName = std::pair<std::uint64_t, std::string>;  // a cursor's number, and the query

  Page sorted_page(Time now, const QueryRequest& request, const Source& source);
  static bool take_rows(Sort& sort, const QueryRequest& request, const Source& source,
                        QueryCursor& cursor, PageWriter& page);
  static void fill(Sort& sort, const QueryRequest& request, const Source& source);
  bool make_room(const Sort& current);

  std::uint64_t last_number_;
  std::map<SortName, Sort> sorts_;  // without the one in use, so that an error drops it
};

}  // namespace shardbus::runtime
