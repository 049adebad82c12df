#include "ctl/keys/key_sample.hpp"

#include <algorithm>
#include <array>
#include <shardbus/offline_placement.hpp>
#include <string_view>
#include <utility>

#include "common/controls.hpp"
#include "ctl/keys/key_column.hpp"
#include "ctl/keys/table_signs.hpp"

namespace shardbusctl {
namespace {

constexpr std::size_t kKeyBytesMax = 256;

// Open addressing, in parts that grow one by one: ten million keys would take four times the memory
// in a standard map.
class KeyCounts {
 public:
  // How often the key has come, with this time.
  std::uint64_t add(std::string_view key) {
    const std::uint64_t hash = std::hash<std::string_view>()(key);
    Part& part = parts_[hash % kParts];
    if (5 * part.used >= 4 * part.slots.size()) grow(part);
    Slot& slot = find(part, hash);
    if (slot.count == 0) ++part.used;
    slot.hash = hash;
    return ++slot.count;
  }

 private:
  static constexpr std::size_t kParts = 64;
  struct Slot {
    std::uint64_t hash = 0, count = 0;
  };
  struct Part {
    std::vector<Slot> slots;
    std::size_t used = 0;
  };

  static Slot& find(Part& part, std::uint64_t hash) {
    for (std::uint64_t at = hash / kParts;; ++at) {
      Slot& slot = part.slots[at & (part.slots.size() - 1)];
      if (slot.count == 0 || slot.hash == hash) return slot;
    }
  }
  static void grow(Part& part) {
    const std::size_t size = std::max<std::size_t>(16, 2 * part.slots.size());
    for (const Slot& slot : std::exchange(part.slots, std::vector<Slot>(size))) {
      if (slot.count != 0) find(part, slot.hash) = slot;
    }
  }

  std::array<Part, kParts> parts_;
};

bool names_a_total(std::string_view key) {
  const std::string name = plain_name(key.substr(0, key.find_last_not_of(':') + 1));
  return name == "total" || name == "totals" || name == "subtotal" || name == "grand_total" ||
         name == "sum";
}

// Lines of one kind that the user should know of.
struct Oddity {
  const char* what;
  std::uint64_t lines = 0, first = 0;

  void note(bool applies, std::uint64_t number) {
    if (applies && lines++ == 0) first = number;
  }
};

}  // namespace

KeySample read_key_sample(std::FILE* file, const std::string& name, std::uint32_t shard_count,
                          bool exact, const std::string& column) {
  KeySample sample;
  sample.keys.resize(shard_count);
  sample.traffic.resize(shard_count);
  KeyCounts counts;
  Oddity padded{"blanks around the key were dropped; --exact keeps them"};
  Oddity columns{"a comma, semicolon or tab counts as part of the key; for a table, use --column"};
  Oddity quoted{"quotes around the key count as part of it"};
  Oddity foreign{"not UTF-8, so hashed as it is; convert the file if your ids are UTF-8"};
  Oddity keyless{"the row has no key, and was left out"};
  Oddity totals{"the row was counted, but may be a total; if so, remove it"};
  KeyColumn table(column);
  TableSigns signs(name);
  std::uint64_t lines = 0;
  constexpr LineFormat kKeyLines{"one key per line", 1, "one key per line, of at most 256 bytes"};
  read_lines(file, kKeyLines, [&](std::string_view line, std::uint64_t number) {
    if (!column.empty()) {
      const auto cell = table.add(line, number);
      if (!cell) return;
      line = *cell;
    }
    const std::string_view key = exact ? line : without_blanks(line);
    keyless.note(key.empty() && !column.empty(), number);
    if (key.empty()) return;
    ++lines;
    if (key.size() > kKeyBytesMax) {
      throw TextInputError("line " + std::to_string(number) + " has " + std::to_string(key.size()) +
                           " bytes, and an id at most 256; give one key per line, or use --column");
    }
    if (!exact) {
      padded.note(key.size() != line.size(), number);
      if (column.empty()) signs.add(key);
      columns.note(
          table.width() < 2 &&
              std::ranges::any_of(key, [](char c) { return c == ',' || c == ';' || c == '\t'; }),
          number);
      quoted.note(key.size() > 1 && key.front() == '"' && key.back() == '"', number);
      totals.note(!column.empty() && names_a_total(key), number);
      foreign.note(!shardbus_tools::is_utf8(key), number);
    }
    const std::uint32_t shard = shardbus::standard_shard(key, shard_count);
    const std::uint64_t count = counts.add(key);
    ++sample.traffic[shard];
    if (count == 1) ++sample.keys[shard];
    if (count <= sample.hottest_lines) return;
    sample.hottest = key;
    sample.hottest_lines = count;
  });
  if (!column.empty()) table.finish();
  if (!column.empty() && 2 * columns.lines > lines) {
    throw TextInputError("line " + std::to_string(columns.first) +
                         " and most others have several columns; name the keys' header with "
                         "--column, or use --exact if each line is one key");
  }
  if (auto doubt = signs.finish()) sample.warnings.push_back(std::move(*doubt));
  if (sample.hottest_lines == 0) throw TextInputError("it has no keys; give one key per line");
  for (const Oddity& one : {padded, columns, quoted, foreign, keyless, totals}) {
    if (one.lines == 0) continue;
    const std::string more =
        one.lines == 1 ? "" : " and " + std::to_string(one.lines - 1) + " more";
    sample.warnings.push_back("line " + std::to_string(one.first) + more + ": " + one.what);
  }
  return sample;
}

}  // namespace shardbusctl
