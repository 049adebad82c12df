// Answers queries page by page. A store only lists views, by id or by the keys of an index. They
// are filtered and sorted here, so all stores agree.
//
// A sorted query reads its rows once, and its result is kept for the following pages. That is only
// a cache: a cursor also names the last row, from which any node can continue by reading again. For
// a defined type, that fails unless the same entities precede the row as before.
#pragma once

#include <functional>

#include "base/time.hpp"
#include "runtime/views/query_cursor.hpp"
#include "runtime/views/result_cache.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus::runtime {

// Threads: one at a time.
class QueryRunner {
 public:
  struct Source {
    std::function<store::ScanPage(const store::Scan&)> scan;  // blocks; throws ResultError
    std::function<bool()> must_yield;                         // the page should end, however short
    std::uint64_t node = 0;                                   // the key of this one
    IndexSearch::Read read_index{};                           // like `scan`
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
  void expire(Time now) { results_.expire(now); }

 private:
  Page page(Time now, const QueryRequest& request, const Source& source);

  std::uint64_t last_number_;
  ResultCache results_;  // without the one in use, so that an error drops it
};

}  // namespace shardbus::runtime
