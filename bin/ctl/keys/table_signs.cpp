#include "ctl/keys/table_signs.hpp"

#include <algorithm>

#include "ctl/keys/key_column.hpp"

namespace shardbusctl {
namespace {

constexpr std::string_view kCellSeparators = ",;\t|";

bool has_digit(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

bool has_columns(std::string_view line) {
  return std::ranges::find_first_of(line, kCellSeparators) != line.end();
}

bool has_only_numbers(std::string_view text) {
  return has_digit(text) &&
         text.find_first_not_of("0123456789+-.\" ,;\t|") == std::string_view::npos;
}

std::string_view take_cell(std::string_view& line) {
  const std::string_view cell = line.substr(0, line.find_first_of(kCellSeparators));
  line.remove_prefix(std::min(cell.size() + 1, line.size()));
  return cell;
}

bool is_usual_column_name(std::string_view cell) {
  std::string name = "_" + plain_name(cell);
  std::erase(name, '"');
  return name.ends_with("_id") || name.ends_with("_key") || name == "_name" || cell.ends_with("Id");
}

}  // namespace

TableSigns::TableSigns(std::string_view file_name)
    : named_as_table_(plain_name(file_name).ends_with(".csv") ||
                      plain_name(file_name).ends_with(".tsv")) {}

void TableSigns::add(std::string_view line) {
  with_columns_ += has_columns(line) ? 1U : 0U;
  if (lines_++ == 0) {
    first_ = line;
    first_may_be_header_ = !has_digit(line);
    while (has_columns(first_) && !line.empty()) numeric_.push_back(!take_cell(line).empty());
    return;
  }
  first_may_be_header_ = first_may_be_header_ && line != first_;
  if (!first_may_be_header_) return;
  with_digits_ += has_digit(line) ? 1U : 0U;
  for (auto&& numeric : numeric_) numeric = has_only_numbers(take_cell(line)) && numeric;
}

bool TableSigns::has_column_names() const {
  if (lines_ < 2 || !first_may_be_header_) return false;
  for (std::string_view rest = first_; !rest.empty();) {
    if (is_usual_column_name(take_cell(rest))) return true;
  }
  return std::ranges::count(numeric_, true) > 0;
}

std::optional<std::string> TableSigns::finish() const {
  const bool columns = 2 * with_columns_ > lines_;
  const bool names = has_column_names();
  if (columns &&
      ((named_as_table_ && !has_only_numbers(first_)) || (names && has_columns(first_)))) {
    throw TextInputError(
        "most lines have several columns, and the first is '" + first_ +
        "'; name the keys' header with --column, or use --exact if each line is one key");
  }
  if (lines_ < 2 || !first_may_be_header_) return std::nullopt;
  constexpr std::uint64_t kManyLines = 10;
  const bool stands_out = with_digits_ + 1 == lines_;
  const std::string subject = "the first line, '" + first_ + "', ";
  const std::string remedy = "; name it with --column, or use --exact if it is a key";
  if (named_as_table_ && (names || has_columns(first_) || (stands_out && lines_ >= kManyLines)))
    throw TextInputError(subject + "looks like a header" + remedy);
  if (!named_as_table_ && !names && !stands_out) return std::nullopt;
  return subject + "was counted as a key, but may be a header" + remedy;
}

}  // namespace shardbusctl
