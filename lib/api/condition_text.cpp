// The conditions of `shardbusctl query --where` and of the gateway's `where`.
#include <algorithm>
#include <array>

#include "shardbus/query.hpp"

namespace shardbus::detail {
namespace {

constexpr std::string_view kSignCharacters = "=!<>";

std::string_view without_spaces(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

bool is_enclosed(std::string_view value) {
  return value.size() >= 2 && ((value.front() == '"' && value.back() == '"') ||
                               (value.front() == '[' && value.back() == ']'));
}

// A field may have `in` in its name, so there a sign comes first unless it is inside JSON.
std::optional<ConditionText> split_at_word(std::string_view text) {
  const std::size_t sign = text.find_first_of(kSignCharacters);
  std::optional<ConditionText> found;
  for (const std::string_view word : {" contains ", " starts_with ", " in "}) {
    const std::size_t at = text.find(word);
    if (at >= sign || (found && at >= found->field.size())) continue;
    const std::string_view value = without_spaces(text.substr(at + word.size()));
    if (word != " in " || sign == std::string_view::npos || is_enclosed(value))
      found = {text.substr(0, at), without_spaces(word), value};
  }
  return found;
}

std::optional<ConditionText> split_at_sign(std::string_view text) {
  constexpr std::array<std::string_view, 6> kWrittenSigns{"=", "!=", "<", "<=", ">", ">="};
  const std::size_t start = std::min(text.find_first_of(kSignCharacters), text.size());
  const std::size_t end = std::min(text.find_first_not_of(kSignCharacters, start), text.size());
  const std::string_view sign = text.substr(start, end - start);
  if (std::ranges::count(kWrittenSigns, sign) == 0) return std::nullopt;
  return ConditionText{text.substr(0, start), sign, without_spaces(text.substr(end))};
}

// Whether a second condition follows `and` or `or`, outside of quotes.
bool joins_conditions(std::string_view text) {
  std::string bare;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (quoted && c == '\\') ++i;
    if (c == '"') quoted = !quoted;
    if (!quoted) bare += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  const auto is_condition = [](std::string_view part) {
    return part.find_first_of("=<>") != std::string_view::npos ||
           part.find(" contains ") != std::string_view::npos ||
           part.find(" starts_with ") != std::string_view::npos ||
           part.find(" in [") != std::string_view::npos;
  };
  const std::size_t joint = std::min({bare.find(" and "), bare.find(" or "), bare.find(" && ")});
  return joint != std::string::npos && is_condition(bare.substr(0, joint)) &&
         is_condition(bare.substr(joint));
}

}  // namespace

Result<ConditionText> split_condition(std::string_view text) {
  if (joins_conditions(text)) {
    return Status(Errc::invalid_argument,
                  "it has two conditions; give each by itself, or quote the value as JSON");
  }
  std::optional<ConditionText> found = split_at_word(text);
  if (!found) found = split_at_sign(text);
  if (found) found->field = without_spaces(found->field);
  if (found && found->value == "-0") found->value = "-0.0";  // as an integer it would equal "0"
  if (found && !found->field.empty()) return *found;
  return Status(Errc::invalid_argument,
                "write FIELD=VALUE, or compare with != < <= > >= in contains starts_with");
}

}  // namespace shardbus::detail
