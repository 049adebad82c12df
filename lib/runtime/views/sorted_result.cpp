#include "runtime/views/sorted_result.hpp"

#include "base/hash.hpp"
#include "base/random.hpp"

namespace shardbus::runtime {
namespace {

[[noreturn]] void refuse_moved_row() {
  throw ResultError({Errc::revision_conflict,
                     "a row has moved into the pages of this query that were already read; start "
                     "it again, or use pages of 1000 rows, which are sorted all at once"});
}

}  // namespace

void SortedResult::add(IndexedRows found, const QueryRequest& request) {
  constexpr std::size_t kBytesPerId = 80;
  for (IndexedRows::Row& row : found.rows) {
    if (seen_.contains(row.id)) continue;
    if (found.horizon) seen_bytes_ += kBytesPerId + seen_.insert(row.id).first->size();
    if (!row.matches) continue;
    if (is_ahead(row)) {
      rows_.add(std::move(static_cast<SortedRow&>(row)));
    } else if (row.may_have_moved && !request.order_by.empty()) {
      refuse_moved_row();
    }
  }
  order_ = IndexOrder::of(found.plan);
  horizon_ = std::move(found.horizon);
  whole_ = !horizon_;
  may_have_views_ = true;
  rewind();
}

void SortedResult::add(store::ScanPage page, const QueryRequest& request,
                       const IndexSearch::Read& read) {
  std::vector<SortedRow> behind;
  for (store::ScanPage::Entry& entry : page.entries) {
    may_have_views_ = true;
    std::string view = packed_view_of(entry.id, entry.view);
    if (!request.matches(view) || seen_.contains(entry.id)) continue;
    SortedRow row{request.sort_key(view), std::move(entry.id), std::move(view)};
    is_ahead(row) ? rows_.add(std::move(row)) : behind.push_back(std::move(row));
  }
  if (!behind.empty() && !request.order_by.empty() &&
      !IndexSearch(request, read).are_new(order_, behind))
    refuse_moved_row();
  if (rows_.file_bytes() > kFileBytesMax)
    throw ResultError({Errc::too_large, "a sorted result may have 4 GiB; add conditions"});
  scan_from_ = std::move(page.next);
  whole_ = scan_from_.empty();
  if (whole_) rewind();
}

std::uint64_t SortedResult::bytes() const {
  return is_large() ? rows_.file_bytes() : rows_.memory_bytes() + seen_bytes_;
}

void SortedResult::rewind() {
  rows_.rewind();
  passed_.reset();
  passed_ids_ = 0;
}

void SortedResult::return_to(const std::optional<SortedRow>& last) {
  if (passed_ && (!last || rows_.precedes(*last, *passed_))) rewind();
}

std::uint64_t SortedResult::hash_of(std::string_view id) {
  return Random(fnv1a64(id)).next();  // plain sums of that hash collide
}

void SortedResult::pop() {
  passed_ = SortedRow{front()->key, front()->id};
  passed_ids_ += hash_of(front()->id);
  rows_.pop();
}

}  // namespace shardbus::runtime
