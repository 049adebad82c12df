#include "ctl/dead_letters/selection.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <shardbus/databases.hpp>
#include <utility>

namespace shardbusctl {
namespace {

bool letter_matches(const StoredLetter& letter, const LetterFilter& filter) {
  const auto fits = [](const std::optional<std::string>& wanted, const std::string& value) {
    return !wanted || *wanted == value;
  };
  return letter.number <= filter.through && fits(filter.type, letter.type) &&
         fits(filter.id, letter.id) && fits(filter.method, letter.method) &&
         fits(filter.error, letter.error) &&
         (!filter.text || letter.text.find(*filter.text) != std::string::npos);
}

}  // namespace

bool LetterCursor::advance() {
  while (filter_.after < filter_.through) {
    if (next_ == size_) {
      const Json query = {
          {"after", filter_.after},
          {"limit", std::min<std::uint64_t>(limit_, filter_.through - filter_.after)},
          {"payloads", payloads_ == Payloads::wanted}};
      page_ = reader_->query_packed("store_dead_letters", query);
      limit_ = std::min(2 * limit_, kPageMax);  // few letters may match
      next_ = 0;
      size_ = page_->type == msgpack::type::ARRAY ? page_->via.array.size : 0;
      if (size_ == 0) return false;
    }
    page_->via.array.ptr[next_++].convert(letter_);
    filter_.after = letter_.number;
    if (letter_matches(letter_, filter_)) return true;
  }
  return false;
}

Json LetterCursor::record() const {
  return record_json(page_->via.array.ptr[next_ - 1]);
}

// A database makes its numbers visible in order, so a range of them gains no letter later.
LetterSelection::LetterSelection(StoreReader& reader, const LetterFilter& filter, Payloads payloads,
                                 const std::function<void(const StoredLetter&)>& on_found) {
  std::map<std::uint64_t, LetterFilter> ranges;
  for (LetterCursor cursor(reader, filter, Payloads::unwanted); cursor.advance();) {
    const std::uint64_t number = cursor.letter().number;
    const auto [range, first] =
        ranges.try_emplace(number / shardbus::store::kDeadLetterStride, filter);
    if (first) range->second.after = number - 1;
    range->second.through = number;
    on_found(cursor.letter());
  }
  for (const auto& [database, range] : ranges) databases_.emplace_back(reader, range, payloads);
}

std::optional<StoredLetter> LetterSelection::take() {
  if (!std::exchange(started_, true)) {
    for (LetterCursor& cursor : std::exchange(databases_, {})) {
      if (cursor.advance()) databases_.push_back(std::move(cursor));
    }
  }
  if (databases_.empty()) return std::nullopt;
  const auto oldest = std::ranges::min_element(
      databases_, {}, [](const LetterCursor& one) { return one.letter().time_ms; });
  StoredLetter letter = oldest->letter();
  if (!oldest->advance()) databases_.erase(oldest);
  return letter;
}

}  // namespace shardbusctl
