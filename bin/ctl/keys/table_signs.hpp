// Tells a list of keys from a table that was given without --column.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace shardbusctl {

// Any line can be a key, so a single sign of a table only gives a warning. A refusal takes two of
// these: the file's name, several columns, and a first line that reads like a header.
class TableSigns {
 public:
  explicit TableSigns(std::string_view file_name);

  void add(std::string_view line);
  // After the last line: the warning about the first one, if any. Throws TextInputError for a
  // table.
  [[nodiscard]] std::optional<std::string> finish() const;

 private:
  [[nodiscard]] bool has_column_names() const;

  bool named_as_table_;
  std::string first_;
  bool first_may_be_header_ = false;  // it has no digit, and has not come again
  std::uint64_t lines_ = 0, with_digits_ = 0, with_columns_ = 0;
  std::vector<bool> numeric_;  // for each cell of the first line: all cells below it are numbers
};

}  // namespace shardbusctl
