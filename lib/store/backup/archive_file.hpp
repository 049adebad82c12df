// The file of a backup: a preamble with the format's version, then blocks with checksums. Errors
// are thrown as ResultError.
#pragma once

#include "shardbus/store_backup.hpp"

namespace shardbus::store::backup {

// Format 2 adds views. An archive without any has format 1, which older releases can read.
inline constexpr std::uint32_t kFormat = 3;
inline constexpr std::uint32_t kViewsFormat = 2, kSettingsFormat = 3;

// Writes under a temporary name, which it removes unless `publish` was called.
class BlockWriter {
 public:
  BlockWriter(std::string path, BackupProgress progress);
  // Writes straight to a descriptor, which it does not own.
  BlockWriter(int descriptor, BackupProgress progress);
  ~BlockWriter();
  BlockWriter(const BlockWriter&) = delete;
  BlockWriter& operator=(const BlockWriter&) = delete;

  // Before the first block.
  void set_format(std::uint32_t format) { format_ = format; }
  void add(std::string_view block);
  // Makes the file durable and gives it its name. Returns its size.
  std::uint64_t publish();

 private:
  void write(std::string_view bytes);

  std::string path_;
  std::string temporary_;  // empty for a descriptor
  BackupProgress progress_;
  int descriptor_ = -1;
  std::uint64_t size_ = 0;
  std::uint32_t format_ = 1;
  std::uint32_t checksum_ = 0;
};

class BlockReader {
 public:
  BlockReader(std::string path, BackupProgress progress);
  ~BlockReader();
  BlockReader(const BlockReader&) = delete;
  BlockReader& operator=(const BlockReader&) = delete;

  // Checks the preamble, and moves to the first block.
  void rewind();
  // Valid until the next call. Throws if the file ends.
  std::string_view next();
  [[nodiscard]] bool at_end() { return read(1).empty(); }
  [[nodiscard]] std::uint64_t position() const { return position_; }
  [[nodiscard]] std::uint32_t format() const { return format_; }
  [[noreturn]] void damaged(const std::string& reason) const;

 private:
  std::string_view read(std::size_t count);  // fewer at the end of the file
  std::string_view read_all(std::size_t count);

  std::string path_;
  BackupProgress progress_;
  int descriptor_;
  std::string buffer_;
  std::uint64_t position_ = 0;
  std::uint32_t format_ = 0;
  std::uint32_t checksum_ = 0;
};

}  // namespace shardbus::store::backup
