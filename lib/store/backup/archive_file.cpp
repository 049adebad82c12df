#include "store/backup/archive_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "store/checksum.hpp"
#include "store/session.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::store::backup {
namespace {

constexpr std::string_view kMagic = "\x89SBBAK\r\n";
constexpr std::size_t kPreambleBytes = 16;
constexpr std::size_t kBlockBytesMax = 64U << 20;

std::string word_of(std::uint64_t value) {
  std::string word(4, '\0');
  wire::store_big_endian<4>(word.data(), value, 4);
  return word;
}

[[noreturn]] void file_error(const std::string& action, const std::string& path, int error) {
  if (error == EPIPE)
    fail(Errc::store_unavailable, "the reader of the pipe ended early; see its error");
  const bool full = error == ENOSPC || error == EDQUOT || error == EFBIG;
  fail(Errc::store_unavailable,
       "cannot " + action + " " + path + ": " + std::generic_category().message(error) +
           (full ? "; free some space" : "; check the path and its permissions"));
}

[[noreturn]] void refuse_existing(const std::string& path) {
  fail(Errc::config_mismatch, path + " exists, and a backup replaces no file; choose a new name");
}

bool name_is_taken(const std::string& path) {
  struct stat info {};
  return ::lstat(path.c_str(), &info) == 0;
}

void report(const BackupProgress& progress, std::uint64_t bytes) {
  if (progress && !progress(bytes)) fail(Errc::store_unavailable, "interrupted before the end");
}

const char* remedy_for_foreign(std::string_view start) {
  if (start.starts_with("\x1f\x8b") || start.starts_with("\x28\xb5\x2f\xfd")) {
    return "decompress it first";
  }
  if (start.starts_with("SQLite format")) return "it is a database, which `store backup` can read";
  if (start.find("SBBAK") != std::string_view::npos) {
    return "if it was one, it was changed like a text file; copy it again in binary mode";
  }
  return "name a file that `shardbusctl store backup` wrote";
}

}  // namespace

BlockWriter::BlockWriter(std::string path, BackupProgress progress)
    : path_(std::move(path)),
      temporary_(path_ + ".partial-XXXXXX"),
      progress_(std::move(progress)) {
  if (name_is_taken(path_)) refuse_existing(path_);
  descriptor_ = ::mkostemp(temporary_.data(), O_CLOEXEC);
  if (descriptor_ < 0) file_error("create", path_, errno);
}

BlockWriter::BlockWriter(int descriptor, BackupProgress progress)
    : path_("the output"), progress_(std::move(progress)), descriptor_(descriptor) {}

BlockWriter::~BlockWriter() {
  if (temporary_.empty()) return;
  ::close(descriptor_);
  ::unlink(temporary_.c_str());
}

void BlockWriter::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) file_error("write", path_, errno);
    bytes.remove_prefix(static_cast<std::size_t>(count));
    size_ += static_cast<std::size_t>(count);
  }
}

void BlockWriter::add(std::string_view block) {
  if (block.size() > kBlockBytesMax) {
    fail(Errc::store_corrupt, "a row has " + std::to_string(block.size()) +
                                  " bytes beside its value, which no node writes; remove it");
  }
  if (size_ == 0) {
    const std::string start = std::string(kMagic) + word_of(format_);
    checksum_ = crc32_of(start);
    write(start + word_of(checksum_));
  }
  const std::string length = word_of(block.size());
  checksum_ = crc32_of(block, crc32_of(length, checksum_));
  write(length);
  write(block);
  write(word_of(checksum_));
  report(progress_, size_);
}

std::uint64_t BlockWriter::publish() {
  if (temporary_.empty()) return size_;
  if (::fsync(descriptor_) != 0) file_error("write", path_, errno);
  // Unlike rename, link never replaces a file. Some file systems lack it.
  if (::link(temporary_.c_str(), path_.c_str()) != 0) {
    if (name_is_taken(path_)) refuse_existing(path_);
    if (::rename(temporary_.c_str(), path_.c_str()) != 0) file_error("create", path_, errno);
  }
  ::unlink(temporary_.c_str());
  const std::string parent = std::filesystem::absolute(path_).parent_path();
  if (const int folder = ::open(parent.c_str(), O_RDONLY | O_CLOEXEC); folder >= 0) {
    const int error = ::fsync(folder) == 0 ? 0 : errno;
    ::close(folder);
    if (error != 0 && error != EINVAL) file_error("sync", parent, error);
  }
  return size_;
}

BlockReader::BlockReader(std::string path, BackupProgress progress)
    : path_(std::move(path)),
      progress_(std::move(progress)),
      descriptor_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)) {
  if (descriptor_ < 0) file_error("open", path_, errno);
}

BlockReader::~BlockReader() {
  ::close(descriptor_);
}

std::string_view BlockReader::read(std::size_t count) {
  buffer_.resize(count);
  std::size_t done = 0;
  while (done < count) {
    const ssize_t got =
        ::pread(descriptor_, &buffer_[done], count - done, static_cast<off_t>(position_));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0 && errno == ESPIPE) {
      fail(Errc::store_unavailable,
           path_ + " is a pipe or a terminal; save the backup to a file first");
    }
    if (got < 0) file_error("read", path_, errno);
    if (got == 0) break;
    done += static_cast<std::size_t>(got);
    position_ += static_cast<std::size_t>(got);
  }
  return {buffer_.data(), done};
}

std::string_view BlockReader::read_all(std::size_t count) {
  const std::string_view bytes = read(count);
  if (bytes.size() < count) damaged("it ends early");
  return bytes;
}

void BlockReader::rewind() {
  position_ = 0;
  const std::string_view start = read(kPreambleBytes);
  if (!kMagic.starts_with(start.substr(0, kMagic.size()))) {
    fail(Errc::store_corrupt, path_ + " is not a shardbus backup; " + remedy_for_foreign(start));
  }
  if (start.size() < kPreambleBytes) damaged("it ends early");
  checksum_ = crc32_of(start.substr(0, 12));
  const std::uint64_t format = wire::load_big_endian(&start[8], 4);
  if (start.substr(12) != word_of(checksum_) || format == 0) damaged("its preamble is wrong");
  if (format > kFormat) {
    fail(Errc::version_mismatch, path_ + " has backup format " + std::to_string(format) +
                                     ", and this release reads up to " + std::to_string(kFormat) +
                                     "; upgrade shardbus");
  }
  format_ = static_cast<std::uint32_t>(format);
}

std::string_view BlockReader::next() {
  report(progress_, position_);
  const std::size_t size = wire::load_big_endian(read_all(4).data(), 4);
  if (size == 0 || size > kBlockBytesMax) damaged("a block has an impossible length");
  const std::string_view bytes = read_all(size + 4);
  checksum_ = crc32_of(bytes.substr(0, size), crc32_of(word_of(size), checksum_));
  if (bytes.substr(size) != word_of(checksum_)) damaged("a block does not match its checksum");
  return bytes.substr(0, size);
}

void BlockReader::damaged(const std::string& reason) const {
  fail(Errc::store_corrupt, path_ + " is damaged or incomplete: " + reason + " (read to byte " +
                                std::to_string(position_) + "); use another copy");
}

}  // namespace shardbus::store::backup
