// Reads a text file line by line, in bounded memory, as editors and spreadsheets save it.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <stdexcept>
#include <string_view>

namespace shardbusctl {

// The input is not what was asked for; the text says where and what to do.
class TextInputError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// What a file should hold, in the words of its errors.
struct LineFormat {
  const char* content;
  std::size_t line_mib_max;
  const char* instead_of_long_lines;
};

// Calls `take(line, number)` for each line, without its LF, CRLF or CR. UTF-16 and UTF-32 become
// UTF-8; other bytes stay as they are. Throws TextInputError, also for a read error or a zero byte.
void read_lines(std::FILE* file, const LineFormat& format,
                const std::function<void(std::string_view, std::uint64_t)>& take);

}  // namespace shardbusctl
