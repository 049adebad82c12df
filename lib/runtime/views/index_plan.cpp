#include "runtime/views/index_plan.hpp"

#include <algorithm>

namespace shardbus::runtime {
namespace {

// Of sort keys; `high` is not included.
struct KeyInterval {
  static KeyInterval only(const std::string& key) { return {key, key + '\0'}; }
  static KeyInterval of(FieldValue::Kind first, FieldValue::Kind last) {
    return {{static_cast<char>(first)}, {static_cast<char>(static_cast<int>(last) + 1)}};
  }
  static KeyInterval of(FieldValue::Kind kind) { return of(kind, kind); }
  static KeyInterval all() { return of(FieldValue::Kind::null, FieldValue::Kind::other); }

  [[nodiscard]] bool is_single() const { return *this == only(low); }
  auto operator<=>(const KeyInterval&) const = default;

  std::string low, high;
};
using KeyIntervals = std::set<KeyInterval>;  // disjoint

KeyIntervals intersection(const KeyIntervals& first, const KeyIntervals& second) {
  KeyIntervals both;
  for (auto a = first.begin(), b = second.begin(); a != first.end() && b != second.end();) {
    KeyInterval common{std::max(a->low, b->low), std::min(a->high, b->high)};
    if (common.low < common.high) both.insert(std::move(common));
    ++(a->high < b->high ? a : b);
  }
  return both;
}

KeyIntervals intervals_of_sign(const Condition& condition) {
  using enum FieldValue::Kind;
  const auto [key, next] = KeyInterval::only(condition.operand.sort_key(true));
  const bool is_cut = key.size() == FieldValue::kSortKeyBytes;  // other values have the same key
  if (condition.comparison == Comparison::equal) return {{key, next}};
  if (condition.comparison == Comparison::unequal) {
    if (is_cut) return {KeyInterval::all()};
    return {{KeyInterval::all().low, key}, {next, KeyInterval::all().high}};
  }
  KeyInterval own = KeyInterval::of(condition.operand.kind());
  if (condition.comparison <= Comparison::at_most) {
    own.high = is_cut || condition.comparison == Comparison::at_most ? next : key;
  } else {
    own.low = is_cut || condition.comparison == Comparison::at_least ? key : next;
  }
  KeyIntervals all{own};
  for (const FieldValue::Kind kind : {number, time, text}) {
    if (condition.operand.is_guessed() && kind != condition.operand.kind())
      all.insert(KeyInterval::of(kind));
  }
  return all;
}

KeyIntervals intervals_of(const Condition& condition) {
  if (condition.comparison <= Comparison::at_least) return intervals_of_sign(condition);
  if (condition.comparison == Comparison::contains) return {KeyInterval::all()};
  KeyIntervals all;
  for (const std::string& identity : condition.identities)
    all.insert(KeyInterval::only(identity.substr(0, FieldValue::kSortKeyBytes)));
  if (condition.comparison == Comparison::one_of) return all;
  std::string prefix = KeyInterval::of(FieldValue::Kind::text).low + condition.text.value_or("");
  prefix.resize(std::min(prefix.size(), FieldValue::kSortKeyBytes));
  all.insert({prefix, prefix + '\xff'});  // UTF-8 has no such byte
  if (condition.reading.as_number) all.insert(KeyInterval::of(FieldValue::Kind::number));
  if (condition.reading.as_time) all.insert(KeyInterval::of(FieldValue::Kind::time));
  return all;
}

KeyIntervals intervals_of(const QueryRequest& request, const std::string& field) {
  KeyIntervals all{KeyInterval::all()};
  for (const Condition& condition : request.where) {
    if (condition.field == field) all = intersection(all, intervals_of(condition));
  }
  return all;
}

// Each of the ranges must have one value in the fields before.
void narrow_ranges(std::vector<IndexRead::Range>& ranges, const KeyIntervals& intervals) {
  for (const IndexRead::Range& outer : std::exchange(ranges, {})) {
    for (const KeyInterval& interval : intervals) {
      IndexRead::Range& range = ranges.emplace_back(IndexRead::Range{outer.low, outer.low});
      ViewIndex::append_part(range.low, interval.low);
      ViewIndex::append_part(range.high, interval.high);
    }
  }
}

IndexPlan plan_with(const ViewIndex& index, const QueryRequest& request) {
  using enum FieldValue::Kind;
  constexpr std::size_t kRangesMax = 2048;
  IndexPlan plan{&index, {IndexRead::Range()}};
  for (const ViewIndex::Field& field : index.fields) {
    KeyIntervals intervals = intervals_of(request, field.name);
    if (plan.ranges.size() * intervals.size() > kRangesMax) return plan;
    const bool is_fixed = std::ranges::all_of(intervals, &KeyInterval::is_single);
    plan.bounded = !is_fixed && intervals != KeyIntervals{KeyInterval::all()};
    // An export is read whole, so that no change of its rows can fail a later page.
    if (&field == &index.fields.back() && field.name == request.order_by && !request.is_export()) {
      plan.order = IndexPlan::Order::field;
      plan.has_groups = plan.ranges.size() > 1;
      if (!request.descending)  // null comes first in the index, and last in the result
        intervals =
            intersection(intervals, {KeyInterval::of(null), KeyInterval::of(boolean, other)});
    }
    narrow_ranges(plan.ranges, intervals);
    if (!is_fixed) return plan;
    ++plan.fixed;
  }
  if (request.order_by.empty()) plan.order = IndexPlan::Order::id;
  return plan;
}

}  // namespace

std::vector<IndexPlan> plans_for(const QueryRequest& request) {
  std::vector<IndexPlan> plans;
  for (const ViewIndex& index : request.indexes.all()) {
    IndexPlan plan = plan_with(index, request);
    if (plan.fixed > 0 || plan.bounded || plan.order != IndexPlan::Order::none)
      plans.push_back(std::move(plan));
  }
  std::ranges::stable_sort(plans, std::greater(), [](const IndexPlan& plan) {
    return std::tuple(plan.fixed, plan.order, plan.bounded);
  });
  return plans;
}

}  // namespace shardbus::runtime
