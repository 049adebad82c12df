// An external merge sort: rows beyond a budget of memory go to a temporary file, in sorted runs.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

namespace shardbus::runtime {

struct SortedRow {
  std::string key{};
  std::string id{};
  std::string view{};
};

inline bool row_precedes(const SortedRow& a, const SortedRow& b, bool descending) {
  const auto order = std::tie(a.key, a.id) <=> std::tie(b.key, b.id);
  return descending ? order > 0 : order < 0;
}

// Call `rewind` after adding rows. Errors: throws ResultError if the file fails.
class RowSorter {
 public:
  explicit RowSorter(bool descending, std::size_t memory_bytes = 4U << 20)
      : descending_(descending), memory_bytes_(memory_bytes) {}
  ~RowSorter();
  RowSorter(const RowSorter&) = delete;
  RowSorter& operator=(const RowSorter&) = delete;

  [[nodiscard]] bool precedes(const SortedRow& a, const SortedRow& b) const {
    return row_precedes(a, b, descending_);
  }
  void add(SortedRow row);
  // Goes to the first row.
  void rewind();
  // Null after the last row.
  [[nodiscard]] const SortedRow* front() const;
  void pop();
  [[nodiscard]] std::uint64_t file_bytes() const { return file_bytes_; }
  [[nodiscard]] std::size_t memory_bytes() const { return bytes_; }

 private:
  struct Run {
    std::uint64_t begin = 0, end = 0;  // in the file
    std::uint64_t position = 0;        // of the next row
    std::string buffer{};
    std::size_t used = 0;  // of the buffer
    SortedRow row{};
  };

  void sort_rows();
  void spill();
  void append(std::string_view bytes);
  const char* read(Run& run, std::size_t bytes) const;
  void advance(Run& run);
  [[nodiscard]] auto heap_order() const {
    return [this](const Run* a, const Run* b) { return precedes(b->row, a->row); };
  }

  const bool descending_;
  const std::size_t memory_bytes_;
  std::vector<SortedRow> rows_;  // not in the file
  std::size_t bytes_ = 0, next_ = 0;
  int file_ = -1;
  std::uint64_t file_bytes_ = 0;
  std::vector<Run> runs_;
  std::vector<Run*> heap_;  // those with a row
};

}  // namespace shardbus::runtime
