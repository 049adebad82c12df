#include "runtime/views/row_sorter.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <system_error>
#include <utility>

#include "shardbus/status.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kSortBlockBytes = 16384;
// In the file, each follows its size.
constexpr std::array kSortedParts{&SortedRow::key, &SortedRow::id, &SortedRow::view};

std::string sort_folder() {
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
}

[[noreturn]] void sort_file_failed(int error) {
  throw ResultError({Errc::store_unavailable,
                     "the node cannot sort in " + sort_folder() + " (" +
                         std::generic_category().message(error) +
                         "); narrow the query, or set its TMPDIR to a folder with free space"});
}

}  // namespace

RowSorter::~RowSorter() {
  if (file_ >= 0) ::close(file_);
}

void RowSorter::add(SortedRow row) {
  bytes_ += sizeof row + row.key.capacity() + row.id.capacity() + row.view.capacity();
  rows_.push_back(std::move(row));
  if (bytes_ >= memory_bytes_) spill();
}

void RowSorter::sort_rows() {
  std::ranges::sort(rows_,
                    [this](const SortedRow& a, const SortedRow& b) { return precedes(a, b); });
}

void RowSorter::spill() {
  if (file_ < 0) {
    std::string path = sort_folder() + "/shardbus-sort-XXXXXX";
    file_ = ::mkostemp(path.data(), O_CLOEXEC);
    if (file_ < 0) sort_file_failed(errno);
    ::unlink(path.c_str());
  }
  sort_rows();
  const std::uint64_t begin = file_bytes_;
  std::string block;
  for (const SortedRow& row : std::exchange(rows_, {})) {
    for (const auto part : kSortedParts) {
      const auto size = static_cast<std::uint32_t>((row.*part).size());
      block.append(reinterpret_cast<const char*>(&size), sizeof size).append(row.*part);
    }
    if (block.size() >= kSortBlockBytes) append(std::exchange(block, {}));
  }
  append(block);
  runs_.push_back({begin, file_bytes_});
  bytes_ = 0;
}

void RowSorter::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(file_, bytes.data(), bytes.size());
    if (count < 0) sort_file_failed(errno);
    bytes.remove_prefix(static_cast<std::size_t>(count));
    file_bytes_ += static_cast<std::size_t>(count);
  }
}

const char* RowSorter::read(Run& run, std::size_t bytes) const {
  if (run.used + bytes > run.buffer.size()) {
    run.buffer.resize(std::max(bytes, kSortBlockBytes));
    const ssize_t count =
        ::pread(file_, run.buffer.data(), run.buffer.size(), static_cast<off_t>(run.position));
    if (count < static_cast<ssize_t>(bytes)) sort_file_failed(count < 0 ? errno : EIO);
    run.buffer.resize(static_cast<std::size_t>(count));
    run.used = 0;
  }
  run.position += bytes;
  return run.buffer.data() + std::exchange(run.used, run.used + bytes);
}

void RowSorter::advance(Run& run) {
  if (run.position == run.end) return;
  for (const auto part : kSortedParts) {
    std::uint32_t size = 0;
    std::memcpy(&size, read(run, sizeof size), sizeof size);
    (run.row.*part).assign(read(run, size), size);
  }
  heap_.push_back(&run);
  std::ranges::push_heap(heap_, heap_order());
}

void RowSorter::rewind() {
  next_ = 0;
  if (runs_.empty()) return sort_rows();
  if (!rows_.empty()) spill();
  heap_.clear();
  for (Run& run : runs_) advance(run = {run.begin, run.end, run.begin});
}

const SortedRow* RowSorter::front() const {
  if (runs_.empty()) return next_ < rows_.size() ? &rows_[next_] : nullptr;
  return heap_.empty() ? nullptr : &heap_.front()->row;
}

void RowSorter::pop() {
  ++next_;
  if (runs_.empty()) return;
  std::ranges::pop_heap(heap_, heap_order());
  Run& run = *heap_.back();
  heap_.pop_back();
  advance(run);
}

}  // namespace shardbus::runtime
