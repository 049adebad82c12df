// Lists, booleans and enumeration names as people type them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace shardbus_tools {

std::string_view trimmed(std::string_view text);
// The comma-separated items, trimmed, without empty ones.
std::vector<std::string> split_list(std::string_view text);
// Trimmed, in lower case, and with - for _: "Keep_Majority" is "keep-majority".
std::string normal_word(std::string_view text);
// true, yes, on or 1, and their opposites, in any case.
std::optional<bool> parse_bool(std::string_view text);

}  // namespace shardbus_tools
