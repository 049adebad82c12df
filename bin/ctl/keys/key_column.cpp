#include "ctl/keys/key_column.hpp"

#include <algorithm>

namespace shardbusctl {

std::string_view without_blanks(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t") - first + 1);
}

std::string plain_name(std::string_view name) {
  std::string plain(without_blanks(name));
  for (char& c : plain) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if (c == ' ' || c == '-') c = '_';
  }
  return plain;
}

void KeyColumn::Row::read(std::string_view line, char separator) {
  if (open) {
    cells.back() += '\n';
  } else {
    cells.assign(1, "");
    bytes = 0;
  }
  bytes += line.size() + 1;
  bool closed = false;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (open && line.substr(at).starts_with("\"\"")) {
      cells.back() += line[++at];
    } else if (open && c == '"') {
      open = false;
      closed = true;
    } else if (!open && c == separator) {
      cells.emplace_back();
      closed = false;
    } else if (closed) {
      stray = stray || (c != ' ' && c != '\t');
    } else if (c == '"' && without_blanks(cells.back()).empty()) {
      cells.back().clear();
      open = true;
    } else {
      cells.back() += c;
    }
  }
}

void KeyColumn::seek_header(std::string_view line, std::uint64_t number) {
  constexpr std::uint64_t kTitleLinesMax = 20;
  const std::string above = first_line_;
  if (first_line_.empty()) first_line_ = without_blanks(line).substr(0, 200);
  const std::string wanted = plain_name(name_);
  for (const char separator : {',', ';', '\t', '|'}) {
    Row row;
    row.read(line, separator);
    const auto found = std::ranges::find(row.cells, wanted, &plain_name);
    if (found == row.cells.end() || row.open || row.stray || row.cells.size() <= width()) continue;
    // Below a full row of its own width, the name is a value that happens to match.
    Row first;
    first.read(above, separator);
    if (row.cells.size() > 1 && first.cells.size() == row.cells.size() &&
        std::ranges::none_of(first.cells, &std::string::empty))
      continue;
    if (std::ranges::count(row.cells, wanted, &plain_name) > 1)
      refuse_row("has several columns '" + name_ + "'; rename the others");
    index_ = static_cast<std::size_t>(found - row.cells.begin());
    header_ = row.cells;
    separator_ = separator;
  }
  if (number > kTitleLinesMax) finish();
}

std::optional<std::string_view> KeyColumn::add(std::string_view line, std::uint64_t number) {
  constexpr std::size_t kRowBytesMax = std::size_t{1} << 20;
  if (!row_.open) row_line_ = number;
  if (header_.empty()) {
    seek_header(line, number);
    return {};
  }
  row_.read(line, separator_);
  if (row_.stray) refuse_row("has text after a closing quote; write a quote in a cell as \"\"");
  if (row_.bytes > kRowBytesMax) finish();
  const std::vector<std::string>& cells = row_.cells;
  const auto is_blank = [](const std::string& text) { return without_blanks(text).empty(); };
  // Exports that were concatenated repeat the header. In one column, that could be a key.
  if (row_.open || std::ranges::all_of(cells, is_blank) || (width() > 1 && cells == header_))
    return {};
  const auto& longer = cells.size() > width() ? cells : header_;
  const auto shared = static_cast<std::ptrdiff_t>(std::min(cells.size(), width()));
  if (cells.size() <= index_ || !std::all_of(longer.begin() + shared, longer.end(), is_blank)) {
    refuse_row("has " + std::to_string(cells.size()) + " cells, and the header " +
               std::to_string(width()) +
               "; remove the line, or quote cells that contain the separator");
  }
  return cells[index_];
}

void KeyColumn::finish() const {
  if (row_.open) refuse_row("opens a quote that does not end; close it");
  if (!header_.empty()) return;
  throw TextInputError("no header has a column '" + name_ +
                       "'; check --column against the first line, which is: " + first_line_);
}

void KeyColumn::refuse_row(const std::string& why) const {
  throw TextInputError("line " + std::to_string(row_line_) + " " + why);
}

}  // namespace shardbusctl
