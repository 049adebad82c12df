#include "store/remember_format.hpp"

#include <array>
#include <set>

#include "store/checksum.hpp"
#include "wire/big_endian.hpp"
#include "wire/limits.hpp"

namespace shardbus::remember_files {
namespace {

// The line ends expose a copy that was made in text mode.
constexpr std::string_view kMagic = "SBIDS\r\n\n";
constexpr std::uint32_t kLogVersion = 1;
constexpr std::size_t kChecksumBytes = 4;
constexpr std::size_t kHeaderBytes = kMagic.size() + 4 + kChecksumBytes;
// The length has its own checksum: a damaged one would otherwise pass for a record cut short.
constexpr std::size_t kPrefixBytes = 3 + kChecksumBytes;
constexpr std::size_t kRecordBytesMax = kPrefixBytes + wire::kEntityIdBytesMax + kChecksumBytes;

void append_number(std::string& out, std::uint64_t value, unsigned width) {
  std::array<char, 8> bytes{};
  wire::store_big_endian(bytes.data(), value, width);
  out.append(bytes.data(), width);
}

void append_checked(std::string& out, std::string_view bytes) {
  out += bytes;
  append_number(out, store::crc32_of(bytes), kChecksumBytes);
}

// Whether `bytes` starts with a block of `size` bytes that ends in its checksum.
bool starts_checked(std::string_view bytes, std::size_t size) {
  const std::size_t data = size - kChecksumBytes;
  return bytes.size() >= size && store::crc32_of(bytes.substr(0, data)) ==
                                     wire::load_big_endian(bytes.data() + data, kChecksumBytes);
}

// The size that the record at the start of `bytes` declares; 0 without a valid prefix.
std::size_t record_size(std::string_view bytes) {
  if (!starts_checked(bytes, kPrefixBytes) || (bytes[2] != '+' && bytes[2] != '-')) return 0;
  return kPrefixBytes + wire::load_big_endian(bytes.data(), 2) + kChecksumBytes;
}

// After a power failure, a file can be longer than the data that reached the disk.
std::string_view without_trailing_zeros(std::string_view bytes) {
  return bytes.substr(0, bytes.find_last_not_of('\0') + 1);
}

// Whether an invalid record and all that follows it can be one unfinished record.
bool is_torn(std::string_view tail) {
  const std::size_t written = without_trailing_zeros(tail).size();
  if (const std::size_t size = record_size(tail); size != 0) return written <= size;
  if (written > kRecordBytesMax) return false;
  for (std::size_t at = 1; at < written; ++at) {
    if (record_size(tail.substr(at)) != 0) return false;
  }
  return true;
}

Status check_header(std::string_view bytes) {
  if (!bytes.starts_with(kMagic) || !starts_checked(bytes, kHeaderBytes)) {
    return {Errc::store_corrupt,
            "is damaged at offset 0, or is not a log of remembered ids; restore it from a binary "
            "copy, or remove it to forget its ids"};
  }
  const std::uint64_t version = wire::load_big_endian(bytes.data() + kMagic.size(), 4);
  if (version == kLogVersion) return {};
  return {Errc::version_mismatch, "has format version " + std::to_string(version) +
                                      ", but this release reads version " +
                                      std::to_string(kLogVersion) + "; upgrade shardbus"};
}

}  // namespace

Result<LogContent> decode_log(std::string_view bytes) {
  if (Status header = check_header(bytes); !header) {
    if (encode_log({}).starts_with(without_trailing_zeros(bytes))) return LogContent{};
    return header;
  }
  std::set<std::string_view> ids;
  std::string_view rest = bytes.substr(kHeaderBytes);
  while (const std::size_t size = record_size(rest)) {
    if (!starts_checked(rest.substr(kPrefixBytes), size - kPrefixBytes)) break;
    const std::string_view id = rest.substr(kPrefixBytes, size - kPrefixBytes - kChecksumBytes);
    if (rest[2] == '+') {
      ids.insert(id);
    } else {
      ids.erase(id);
    }
    rest.remove_prefix(size);
  }
  const std::size_t offset = bytes.size() - rest.size();
  if (!is_torn(rest)) {
    return Status(Errc::store_corrupt,
                  "is damaged at offset " + std::to_string(offset) +
                      "; restore it from a backup, or truncate it there to drop the later changes");
  }
  return LogContent{{ids.begin(), ids.end()}, offset};
}

std::string encode_log(const std::vector<std::string>& ids) {
  std::string header(kMagic);
  append_number(header, kLogVersion, 4);
  std::string out;
  append_checked(out, header);
  for (const std::string& id : ids) append_record(out, id, true);
  return out;
}

void append_record(std::string& out, std::string_view id, bool remembered) {
  std::string prefix;
  append_number(prefix, id.size(), 2);
  prefix += remembered ? '+' : '-';
  append_checked(out, prefix);
  append_checked(out, id);
}

std::string directory_name(std::string_view name) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string out;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_') {
      out += c;
    } else {
      out += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return out;
}

}  // namespace shardbus::remember_files
