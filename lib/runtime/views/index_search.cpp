#include "runtime/views/index_search.hpp"

#include <algorithm>

#include "core/release/view_fields.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kEntriesPerReadMax = 32768;
constexpr std::size_t kFirstUnorderedRead = 1024;
// Every read includes the unkeyed entries, because any of them may match.
constexpr std::uint32_t kUnkeyedEntriesMax = 8192;

// A few large views fill a page, so a long one begins with a short read.
std::size_t first_ordered_read(std::size_t limit) {
  return limit < 128 ? limit + 1 : limit / 64 + 1;
}

}  // namespace

std::optional<IndexedRows> IndexSearch::from_start(const std::optional<SortedRow>& last,
                                                   std::size_t hint) {
  return search(plans_for(request_), last, hint);
}

std::optional<IndexedRows> IndexSearch::after(const SortedRow& last) {
  std::vector<IndexPlan> plans = plans_for(request_);
  std::erase_if(plans, [](const IndexPlan& plan) { return plan.order != IndexPlan::Order::id; });
  for (IndexPlan& plan : plans) {
    for (IndexRead::Range& range : plan.ranges) {
      if (request_.descending) {
        range.high = range.low + last.id;
      } else {
        range.low += last.id + '\0';
      }
    }
  }
  return search(std::move(plans), last, 0);
}

// Nothing says how selective a condition is, so the plans take turns with ever longer reads.
std::optional<IndexedRows> IndexSearch::search(std::vector<IndexPlan> plans,
                                               const std::optional<SortedRow>& last,
                                               std::size_t hint) {
  const auto is_new = [&](const SortedRow& row) {
    return !last || row_precedes(*last, row, request_.descending);
  };
  // Where so many rows match, a scan by id fills its page sooner.
  const std::size_t unordered_max = request_.sorts() ? SIZE_MAX : std::size_t{400} * request_.limit;
  for (std::size_t factor = 1; !plans.empty(); factor *= 8) {
    for (auto plan = plans.begin(); plan != plans.end();) {
      const bool ordered = plan->order != IndexPlan::Order::none;
      const std::size_t most = std::min(kEntriesPerReadMax, ordered ? SIZE_MAX : unordered_max);
      const std::size_t first =
          std::max(hint, ordered ? first_ordered_read(request_.limit) : kFirstUnorderedRead);
      const bool is_longest = first * factor >= most;
      std::optional<IndexedRows> found = read(*plan, std::min(first * factor, most));
      if (found && !found->horizon) return found;
      if (found && ordered) {
        std::size_t rows = 0, bytes = 0;
        for (const IndexedRows::Row& row : found->rows) {
          if (!row.matches || !is_new(row)) continue;
          ++rows;
          bytes += row.view.size();
        }
        const bool advances = plan->order == IndexPlan::Order::id && is_new(*found->horizon);
        if (rows > request_.limit || bytes > QueryRequest::kPageBytes || (is_longest && advances))
          return found;
      }
      if (failed_ == nullptr && is_longest) failed_ = plan->index;
      plan = found && !is_longest ? plan + 1 : plans.erase(plan);
    }
  }
  return std::nullopt;
}

std::optional<IndexedRows> IndexSearch::read(const IndexPlan& plan, std::size_t entries) {
  IndexRead what{request_.type, plan.index->id, request_.descending, plan.ranges};
  for (IndexRead::Range& range : what.ranges)  // they share the entries, with room for some skew
    range.limit =
        static_cast<std::uint32_t>(std::min(entries, 3 * entries / plan.ranges.size() + 2));
  what.ranges.push_back({{}, std::string(kLowestIndexKey), kUnkeyedEntriesMax});
  IndexEntries found = read_(what);
  entries_read_ += found.entries.size();
  for (const IndexEntries::Entry& entry : found.entries) {
    if (entry.is_last && entry.change == KeyChange::unkeyed)
      found.state = IndexEntries::State::unbuilt;
  }
  if (found.state == IndexEntries::State::read) return sorted(plan, found);
  if (failed_ == nullptr) std::tie(failed_, failure_) = std::pair(plan.index, found.state);
  return std::nullopt;
}

// The result ends where the first range does that was cut short in any database.
IndexedRows IndexSearch::sorted(const IndexPlan& plan, IndexEntries& found) const {
  const auto precedes = [this](const SortedRow& a, const SortedRow& b) {
    return row_precedes(a, b, request_.descending);
  };
  IndexedRows result{plan};
  if (plan.order == IndexPlan::Order::none &&
      std::ranges::any_of(found.entries, &IndexEntries::Entry::is_last))
    return {plan, {}, SortedRow()};
  const KeyChange moves = IndexOrder::of(plan).moves;
  for (IndexEntries::Entry& entry : found.entries) {
    std::string view = packed_view_of(entry.id, entry.view);
    SortedRow row{request_.sort_key(view), std::move(entry.id)};
    if (entry.is_last && (!result.horizon || precedes(row, *result.horizon))) result.horizon = row;
    if (entry.is_copy) continue;
    const bool matches = request_.matches(view);
    if (matches) row.view = std::move(view);
    result.rows.push_back({std::move(row), matches, entry.change >= moves});
  }
  std::ranges::sort(result.rows, precedes);
  while (result.horizon && !result.rows.empty() && precedes(*result.horizon, result.rows.back()))
    result.rows.pop_back();
  return result;
}

bool IndexSearch::are_new(const IndexOrder& order, const std::vector<SortedRow>& rows) {
  const std::vector<ViewIndex>& all = request_.indexes.all();
  const auto index = std::ranges::find(all, order.index, &ViewIndex::id);
  if (index == all.end()) return false;
  IndexRead what{request_.type, order.index};
  for (const SortedRow& row : rows) {
    const std::string key = index->key_of(row.id, row.view);
    what.ranges.push_back({key, key + '\0'});
  }
  const IndexEntries found = read_(what);
  const auto is_new = [&order](const auto& one) {
    return !one.is_copy && one.change < order.moves;
  };
  return found.state == IndexEntries::State::read &&
         std::ranges::count_if(found.entries, is_new) == std::ssize(rows);
}

std::string IndexSearch::reason() const {
  if (request_.indexes.all().empty()) return "the type declares no index";
  if (failed_ == nullptr) {
    std::string text = "no condition limits the first field of an index";
    if (request_.is_export() && !request_.order_by.empty())
      text += ", and an index gives the order only with a limit below 1000";
    text += "; the type has";
    for (const ViewIndex& index : request_.indexes.all())
      text += " " + release::index_text(index.names());
    return text;
  }
  if (failure_ == IndexEntries::State::unsupported) {
    return "this store keeps no indexes; use SQLite, or PostgreSQL after `shardbusctl store "
           "migrate`";
  }
  return "the index " + release::index_text(failed_->names()) +
         (failure_ == IndexEntries::State::unbuilt
              ? " is not built yet; a node that hosts the type builds it"
              : " leaves too many rows; declare one of the compared fields and then the sort "
                "field, "
                "and give a limit below 1000");
}

}  // namespace shardbus::runtime
