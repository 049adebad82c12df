// Reads the rows of a query through an index.
#pragma once

#include "runtime/views/index_plan.hpp"
#include "runtime/views/row_sorter.hpp"

namespace shardbus::runtime {

// How to tell from its entry that a row may have had another place in a result.
struct IndexOrder {
  static IndexOrder of(const IndexPlan& plan) {
    if (plan.order != IndexPlan::Order::field) return {};
    return {plan.index->id, plan.has_groups ? KeyChange::regrouped : KeyChange::reordered};
  }

  std::uint64_t index = 0;
  KeyChange moves = KeyChange::none;  // and any later one
};

// Every matching row up to `horizon`, in the query's order, and each once.
struct IndexedRows {
  struct Row : SortedRow {
    bool matches = false;
    bool may_have_moved = false;  // from another place in the result; otherwise it is new there
  };

  IndexPlan plan;
  std::vector<Row> rows{};
  std::optional<SortedRow> horizon{};  // none: the result has no further row
};

// A row can change its place between two reads of an index. So a result always comes from one
// read, and the search starts again with a longer one if that was too short.
// It borrows its arguments. Errors are thrown as ResultError.
class IndexSearch {
 public:
  using Read = std::function<IndexEntries(const IndexRead&)>;

  IndexSearch(const QueryRequest& request, const Read& read) : request_(request), read_(read) {}

  // The rows from the start to at least a page beyond `last`. The first read takes `hint` entries.
  std::optional<IndexedRows> from_start(const std::optional<SortedRow>& last, std::size_t hint = 0);
  // For a query by id: the rows after `last`, however few.
  std::optional<IndexedRows> after(const SortedRow& last);
  // Whether the index shows that none of these has had another place.
  bool are_new(const IndexOrder& order, const std::vector<SortedRow>& rows);

  // Why there was no result, as a sentence.
  [[nodiscard]] std::string reason() const;
  [[nodiscard]] std::size_t entries_read() const { return entries_read_; }

 private:
  std::optional<IndexedRows> search(std::vector<IndexPlan> plans,
                                    const std::optional<SortedRow>& last, std::size_t hint);
  std::optional<IndexedRows> read(const IndexPlan& plan, std::size_t entries);
  [[nodiscard]] IndexedRows sorted(const IndexPlan& plan, IndexEntries& found) const;

  const QueryRequest& request_;
  const Read& read_;
  const ViewIndex* failed_ = nullptr;  // the first that was given up
  IndexEntries::State failure_ = IndexEntries::State::read;
  std::size_t entries_read_ = 0;
};

}  // namespace shardbus::runtime
