#include "core/journal/anchor.hpp"

#include "base/invariant.hpp"
#include "wire/fields.hpp"

namespace shardbus::core {
namespace {

constexpr std::uint64_t kAnchorFormat = 1;
constexpr std::uint32_t kAnchorItems = 3;
constexpr std::int64_t kAnchorDue = kPositionRowsFrom + 2;

}  // namespace

std::optional<Anchor> Anchor::decode(std::string_view payload) {
  wire::Cursor in(payload);
  if (in.array() < kAnchorItems || in.uint() != kAnchorFormat) return std::nullopt;
  const Anchor anchor{in.uint(), static_cast<std::int64_t>(in.uint())};
  return in.ok() ? std::optional(anchor) : std::nullopt;
}

std::optional<Anchor> Anchor::take(std::vector<store::Reminder>& rows) {
  const auto row = std::ranges::find_if(rows, is_anchor_row);
  if (row == rows.end()) return std::nullopt;
  const std::optional<Anchor> anchor = decode(row->payload);
  rows.erase(row);
  return anchor;
}

store::Reminder Anchor::row() const {
  invariant(revision > 0 && time_ms >= 0, "an anchor has a revision and a time");
  store::Reminder stored{std::string(kAnchorName), kAnchorDue, 0, "$anchor"};
  wire::Writer out(stored.payload);
  out.array(kAnchorItems);
  out.uint(kAnchorFormat);
  out.uint(revision);
  out.uint(static_cast<std::uint64_t>(time_ms));
  return stored;
}

}  // namespace shardbus::core
