// The log of remembered ids. Mutation alone never gets past its checksums, so the input is read
// three times: as a file, as fields that get valid checksums, and as changes followed by damage.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "fuzz/fuzz.hpp"
#include "store/checksum.hpp"
#include "store/remember_format.hpp"
#include "wire/limits.hpp"

namespace shardbus::fuzz {
namespace {

using namespace remember_files;
using Ids = std::vector<std::string>;

std::set<Errc> outcomes;

// Gives zeros and empty strings once the input is used up.
class Script {
 public:
  explicit Script(std::string_view input) : rest_(input) {}

  [[nodiscard]] bool done() const { return rest_.empty(); }
  std::string_view bytes(std::size_t size) {
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::size_t number(std::size_t width) {
    std::size_t value = 0;
    for (const char byte : bytes(width)) value = value << 8U | static_cast<unsigned char>(byte);
    return value;
  }

 private:
  std::string_view rest_;
};

// What holds for any file.
Result<LogContent> checked_decode(std::string_view file) {
  // A copy without spare capacity, so that a read behind the end is noticed.
  const std::vector<char> exact(file.begin(), file.end());
  auto content = within_budget(file, [&] { return decode_log({exact.data(), exact.size()}); });
  outcomes.insert(content ? Errc::ok : content.error().code());
  if (!content) {
    const Errc code = content.error().code();
    require(code == Errc::store_corrupt || code == Errc::version_mismatch, "a documented error");
    return content;
  }
  const Ids& ids = content->ids;
  require(content->valid_bytes <= file.size(), "the valid part is in the file");
  require(std::adjacent_find(ids.begin(), ids.end(), std::greater_equal<>()) == ids.end(),
          "ids are sorted and distinct");
  const auto compacted = decode_log(encode_log(ids));
  require(compacted && compacted->ids == ids, "compaction keeps the ids");

  std::string repaired(file.substr(0, content->valid_bytes));
  if (repaired.empty()) repaired = encode_log({});
  append_record(repaired, "next", true);
  std::set<std::string> expected(ids.begin(), ids.end());
  expected.insert("next");
  const auto next = decode_log(repaired);
  require(next && next->valid_bytes == repaired.size() &&
              next->ids == Ids(expected.begin(), expected.end()),
          "a log can be continued once its torn tail is removed");
  return content;
}

void append_with_checksum(std::string& file, std::string_view bytes) {
  file += bytes;
  const std::uint32_t checksum = store::crc32_of(bytes);
  for (int shift = 24; shift >= 0; shift -= 8) file += static_cast<char>(checksum >> shift);
}

// Any version, length and operation.
void check_valid_checksums(Script script) {
  std::string file = encode_log({});
  if (script.number(1) == 0xff) {
    const std::string header = file.substr(0, 8).append(script.bytes(4));
    file.clear();
    append_with_checksum(file, header);
  }
  while (!script.done()) append_with_checksum(file, script.bytes(script.number(1)));
  (void)checked_decode(file);
}

struct History {
  // The ids of the log that ends at `size`.
  [[nodiscard]] Ids ids_at(std::size_t size) const {
    std::set<std::string_view> ids;
    for (const auto& [end, change] : changes) {
      if (end > size) break;
      ids.erase(change.id);
      if (change.remembered) ids.insert(change.id);
    }
    return {ids.begin(), ids.end()};
  }

  struct Change {
    std::string_view id;
    bool remembered = false;
  };
  std::string file = encode_log({});
  std::map<std::size_t, Change> changes;       // by the end of their record
  std::set<std::size_t> ends{0, file.size()};  // of nothing, the header and each record
};

History write_history(Script& script) {
  History history;
  while (!script.done()) {
    const std::size_t head = script.number(1);
    const std::size_t size = head < 0xfe ? head >> 1U : wire::kEntityIdBytesMax;
    const History::Change change{script.bytes(size), (head & 1U) != 0};
    append_record(history.file, change.id, change.remembered);
    history.changes[history.file.size()] = change;
    history.ends.insert(history.file.size());
  }
  return history;
}

// Returns the size of the accepted part, which must be exactly the records before the damage.
std::optional<std::size_t> check_damaged(const History& history, std::string_view damaged) {
  const auto content = checked_decode(damaged);
  if (!content) return std::nullopt;
  const std::string& file = history.file;
  const auto intact = static_cast<std::size_t>(
      std::mismatch(file.begin(), file.end(), damaged.begin(), damaged.end()).first - file.begin());
  require(content->valid_bytes == *std::prev(history.ends.upper_bound(intact)),
          "all records before the damage are read, and none after it");
  require(content->ids == history.ids_at(content->valid_bytes), "only written ids are read");
  return content->valid_bytes;
}

void check_damage(Script script) {
  const std::size_t kind = script.number(1) % 4;
  const std::size_t position = script.number(2);
  const std::size_t amount = script.number(2);
  const History history = write_history(script);
  std::string file = history.file;
  const std::size_t at = position % file.size();
  if (kind == 0) {
    file.append(amount % 1024, '\0');
    require(check_damaged(history, file) == history.file.size(), "an intact log is read whole");
  } else if (kind == 1) {  // a crash or power failure during an append
    file.resize(at);
    file.append(amount % 1024, '\0');
    require(check_damaged(history, file).has_value(), "a torn log opens");
  } else if (kind == 2) {
    file[at] = static_cast<char>(file[at] ^ static_cast<char>(amount % 255 + 1));
    const auto valid = check_damaged(history, file);
    require(!valid || *valid == *std::next(history.ends.rbegin()),
            "a changed byte is reported unless it is in the last record");
  } else {  // a lost block
    std::fill_n(&file[at], std::min(amount, file.size() - at), '\0');
    check_damaged(history, file);
  }
}

}  // namespace

void check_input(std::string_view input) {
  (void)checked_decode(input);
  check_valid_checksums(Script(input));
  check_damage(Script(input));
}

void check_reach() {
  require(outcomes == std::set{Errc::ok, Errc::store_corrupt, Errc::version_mismatch},
          "the inputs have valid logs, damaged logs and other versions");
}

}  // namespace shardbus::fuzz
