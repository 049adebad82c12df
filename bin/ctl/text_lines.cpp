#include "ctl/text_lines.hpp"

#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

namespace shardbusctl {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t kChunkBytes = std::size_t{64} << 10;  // a multiple of every code unit

struct Encoding {
  std::size_t unit = 1;  // bytes per code unit
  bool big_endian = false;
};

Encoding detect_encoding(std::string_view start, const LineFormat& format) {
  for (const auto& [magic, kind] : {std::pair{"\x1f\x8b"sv, "gzip"},
                                    {"PK\x03\x04"sv, "a zip archive or a spreadsheet"},
                                    {"\x28\xb5\x2f\xfd"sv, "zstd"}}) {
    if (!start.starts_with(magic)) continue;
    throw TextInputError(std::string("it is ") + kind + "; give plain text with " + format.content);
  }
  if (start.starts_with("\xff\xfe\0\0"sv)) return {4, false};
  if (start.starts_with("\0\0\xfe\xff"sv)) return {4, true};
  if (start.starts_with("\xff\xfe")) return {2, false};
  if (start.starts_with("\xfe\xff")) return {2, true};
  // Without a byte order mark, the zero halves of ASCII characters give UTF-16 away.
  std::size_t even = 0, odd = 0;
  for (std::size_t at = 0; at < start.size(); ++at) {
    if (start[at] == '\0') ++(at % 2 == 0 ? even : odd);
  }
  if (odd > start.size() / 4 && even <= odd / 8) return {2, false};
  if (even > start.size() / 4 && odd <= even / 8) return {2, true};
  return {};
}

class LineSplitter {
 public:
  LineSplitter(const LineFormat& format,
               const std::function<void(std::string_view, std::uint64_t)>& take)
      : format_(format), take_(take) {}

  void add(char byte) {
    const bool after_return = std::exchange(after_return_, byte == '\r');
    if (byte == '\n' && after_return) return;
    if (byte == '\n' || byte == '\r') return end_line();
    if (byte == '\0') refuse(std::string("has a zero byte; give text with ") + format_.content);
    if (line_.size() == format_.line_mib_max << 20U) {
      refuse("has more than " + std::to_string(format_.line_mib_max) + " MiB; give " +
             format_.instead_of_long_lines);
    }
    line_ += byte;
  }

  void add_unit(std::uint32_t unit) {
    const bool low = unit >= 0xdc00 && unit <= 0xdfff;
    if (low != (high_ != 0) || unit > 0x10ffff) refuse(kBadUnits);
    if (low) return add_utf8(0x10000 + ((std::exchange(high_, 0) - 0xd800) << 10) + unit - 0xdc00);
    if (unit < 0xd800 || unit > 0xdbff) return add_utf8(unit);
    high_ = unit;
  }

  void end(bool whole_units) {
    if (!whole_units || high_ != 0) refuse(kBadUnits);
    if (line_.ends_with('\x1a')) line_.pop_back();  // the end-of-file mark of DOS tools
    if (!line_.empty()) end_line();
  }

 private:
  static constexpr const char* kBadUnits = "is not valid UTF-16 or UTF-32; save the file as UTF-8";

  [[noreturn]] void refuse(const std::string& why) const {
    throw TextInputError("line " + std::to_string(number_) + " " + why);
  }

  void add_utf8(std::uint32_t code) {
    if (code < 0x80) return add(static_cast<char>(code));
    int more = code < 0x800 ? 1 : (code < 0x10000 ? 2 : 3);
    add(static_cast<char>((0xff80U >> more) | (code >> (6 * more))));
    while (more-- > 0) add(static_cast<char>(0x80 | ((code >> (6 * more)) & 0x3f)));
  }

  // Files that were concatenated have a byte order mark in later lines too.
  void end_line() {
    std::string_view line = line_;
    while (line.starts_with("\xef\xbb\xbf")) line.remove_prefix(3);
    take_(line, number_++);
    line_.clear();
  }

  LineFormat format_;
  const std::function<void(std::string_view, std::uint64_t)>& take_;
  std::string line_;
  std::uint64_t number_ = 1;
  std::uint32_t high_ = 0;  // a surrogate that waits for its pair
  bool after_return_ = false;
};

std::uint32_t code_unit(std::string_view bytes, bool big_endian) {
  std::uint32_t unit = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    unit = unit << 8 | static_cast<unsigned char>(bytes[big_endian ? i : bytes.size() - 1 - i]);
  }
  return unit;
}

}  // namespace

void read_lines(std::FILE* file, const LineFormat& format,
                const std::function<void(std::string_view, std::uint64_t)>& take) {
  LineSplitter lines(format, take);
  std::string buffer(kChunkBytes, '\0');
  const auto read = [&] {
    const std::size_t size = std::fread(buffer.data(), 1, buffer.size(), file);
    if (std::ferror(file) != 0) throw TextInputError(std::strerror(errno));
    return std::string_view(buffer.data(), size);
  };
  std::string_view chunk = read();
  const Encoding encoding = detect_encoding(chunk, format);
  bool whole_units = true;
  for (; !chunk.empty(); chunk = read()) {
    whole_units = chunk.size() % encoding.unit == 0;
    if (encoding.unit == 1) {
      for (const char byte : chunk) lines.add(byte);
      continue;
    }
    for (; chunk.size() >= encoding.unit; chunk.remove_prefix(encoding.unit)) {
      lines.add_unit(code_unit(chunk.substr(0, encoding.unit), encoding.big_endian));
    }
  }
  lines.end(whole_units);
}

}  // namespace shardbusctl
