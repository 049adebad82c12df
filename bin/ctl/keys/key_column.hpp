// Takes the keys from one column of a CSV or TSV export.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ctl/text_lines.hpp"

namespace shardbusctl {

std::string_view without_blanks(std::string_view text);
// Column names are compared in this form.
std::string plain_name(std::string_view name);

// The header is the first line with a cell of that name, and it shows the separator. A row that
// does not fit it is an error, because its key could come from another column. Throws
// TextInputError.
class KeyColumn {
 public:
  explicit KeyColumn(std::string name) : name_(std::move(name)) {}

  // The key, valid until the next call, if this line ends a row of data.
  std::optional<std::string_view> add(std::string_view line, std::uint64_t number);
  // After the last line.
  void finish() const;
  [[nodiscard]] std::size_t width() const { return header_.size(); }

 private:
  struct Row {
    // Continues the last cell if its quote is still open.
    void read(std::string_view line, char separator);

    std::vector<std::string> cells;
    bool open = false;
    bool stray = false;  // text follows a closing quote
    std::size_t bytes = 0;
  };

  void seek_header(std::string_view line, std::uint64_t number);
  [[noreturn]] void refuse_row(const std::string& why) const;

  std::string name_;
  std::string first_line_;
  std::vector<std::string> header_;
  std::size_t index_ = 0;
  char separator_ = ',';
  Row row_;
  std::uint64_t row_line_ = 0;
};

}  // namespace shardbusctl
