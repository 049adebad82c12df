// Reads the dead letters that match a filter, with one page for each database in memory.
#pragma once

#include <functional>
#include <vector>

#include "ctl/store/reader.hpp"

namespace shardbusctl {

struct StoredLetter {
  std::uint64_t number = 0;
  std::int64_t time_ms = 0;
  std::string sender_type, sender_id, type, id, method, headers, payload, error, text;
  MSGPACK_DEFINE_MAP(number, time_ms, sender_type, sender_id, type, id, method, headers, payload,
                     error, text)
};

// A letter must meet every condition that is set.
struct LetterFilter {
  std::uint64_t after = 0;
  std::uint64_t through = UINT64_MAX;
  std::optional<std::string> type{}, id{}, method{}, error{}, text{};
};

enum class Payloads : std::uint8_t { wanted, unwanted };

// Goes through the matching letters by number. Errors end the command.
class LetterCursor {
 public:
  static constexpr std::uint32_t kPageMax = 1000;

  LetterCursor(StoreReader& reader, LetterFilter filter, Payloads payloads,
               std::uint32_t first_page = kPageMax)
      : reader_(&reader), filter_(std::move(filter)), payloads_(payloads), limit_(first_page) {}

  // Moves to the next letter, or at first to the first one. False: there is none.
  bool advance();
  [[nodiscard]] const StoredLetter& letter() const { return letter_; }
  // The same letter with all its fields, decoded.
  [[nodiscard]] Json record() const;

 private:
  StoreReader* reader_;
  LetterFilter filter_;  // `after` follows the cursor
  Payloads payloads_;
  std::uint32_t limit_;
  msgpack::object_handle page_;
  std::uint32_t size_ = 0, next_ = 0;
  StoredLetter letter_;
};

// The letters that matched when it was made. Later ones are left out, so a run ends even if each
// redelivery causes a new letter.
class LetterSelection {
 public:
  // Calls `on_found` for each letter, without its payload.
  LetterSelection(StoreReader& reader, const LetterFilter& filter, Payloads payloads,
                  const std::function<void(const StoredLetter&)>& on_found);

  // Gives them in the order in which they were given up: by number within a database, and by time
  // between databases, because a sender may have moved from one to another.
  std::optional<StoredLetter> take();

 private:
  std::vector<LetterCursor> databases_;  // each is at its next letter, once started
  bool started_ = false;
};

}  // namespace shardbusctl
