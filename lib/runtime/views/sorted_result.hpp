// The rows of a sorted query, which the node keeps for its following pages.
#pragma once

#include <set>

#include "runtime/views/index_search.hpp"

namespace shardbus::runtime {

// It has each entity at most once. An index may give only the first rows, and the others are added
// when they are needed. A row that has moved among the first ones by then would be missed, so that
// is an error. Errors: throws ResultError (revision_conflict, too_large, those of RowSorter).
class SortedResult {
 public:
  explicit SortedResult(bool descending) : rows_(descending) {}

  void add(IndexedRows found, const QueryRequest& request);
  // The pages of a scan, in order. No row can be read until the last of them.
  void add(store::ScanPage page, const QueryRequest& request, const IndexSearch::Read& read);

  [[nodiscard]] bool is_scanning() const { return !scan_from_.empty(); }
  [[nodiscard]] const std::string& scan_from() const { return scan_from_; }
  [[nodiscard]] bool is_whole() const { return whole_; }
  // The place up to which an index has given the rows.
  [[nodiscard]] const std::optional<SortedRow>& horizon() const { return horizon_; }
  [[nodiscard]] std::size_t rows_seen() const { return seen_.size(); }
  [[nodiscard]] bool may_have_views() const { return may_have_views_; }
  [[nodiscard]] bool is_large() const { return is_scanning() || rows_.file_bytes() > 0; }
  // In its file if it is large, and otherwise in memory.
  [[nodiscard]] std::uint64_t bytes() const;

  // Goes back to the first row, if one after `last` has been passed.
  void return_to(const std::optional<SortedRow>& last);
  // Null after the last row that it has.
  [[nodiscard]] const SortedRow* front() const { return rows_.front(); }
  void pop();
  // See QueryCursor::Progress.
  [[nodiscard]] std::uint64_t passed_ids() const { return passed_ids_; }
  static std::uint64_t hash_of(std::string_view id);

  static constexpr std::uint64_t kFileBytesMax = std::uint64_t{4} << 30;

 private:
  [[nodiscard]] bool is_ahead(const SortedRow& row) const {
    return !horizon_ || rows_.precedes(*horizon_, row);
  }
  void rewind();

  RowSorter rows_;
  std::optional<SortedRow> horizon_, passed_;
  IndexOrder order_;            // of the plan that gave the horizon
  std::set<std::string> seen_;  // the ids up to the horizon, whether or not they matched
  std::size_t seen_bytes_ = 0;
  std::string scan_from_;
  std::uint64_t passed_ids_ = 0;
  bool whole_ = false, may_have_views_ = false;
};

}  // namespace shardbus::runtime
