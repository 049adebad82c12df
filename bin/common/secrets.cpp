#include "common/secrets.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <string>

namespace shardbus_tools {
namespace {

bool has_any_of(std::string_view text, std::string_view characters) {
  return text.find_first_of(characters) != std::string_view::npos;
}

bool has_only(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

// The file itself, or the first folder of its path.
bool starts_in_file_system(const std::filesystem::path& path) {
  std::error_code ignored;
  if (std::filesystem::exists(path, ignored)) return true;
  std::filesystem::path start;
  for (const std::filesystem::path& part : path.lexically_normal()) {
    start /= part;
    if (part != "/" && part != "..") break;
  }
  return std::filesystem::is_directory(start, ignored);
}

}  // namespace

bool looks_like_key(std::string_view text) {
  if (text.find('"', text.find('=', text.find("secret-key"))) != std::string_view::npos)
    return true;
  constexpr std::string_view kAround = " \t\r\n\"'";
  text.remove_prefix(std::min(text.find_first_not_of(kAround), text.size()));
  text = text.substr(0, text.find_last_not_of(kAround) + 1);
  // Names, paths and addresses lack one of these; fewer than 1 in 10,000 keys do.
  return text.size() >= 38 && text.size() <= 42 && !has_any_of(text, " \"_,") &&
         text.find("://") == std::string_view::npos && has_any_of(text, "GHIJKLMNOPQRSTUVWXYZ") &&
         has_any_of(text, "+=^!*?&<>()[]{}@%$#");
}

bool is_printable_path(std::string_view text) {
  constexpr std::size_t kShortestToken = 16;
  constexpr std::array<std::string_view, 8> kEndings{".key", ".key_secret", ".toml",  ".token",
                                                     ".log", ".json",       ".jsonl", ".txt"};
  if (has_any_of(text, std::string_view("\n\0", 2))) return false;
  if (std::ranges::any_of(kEndings, [&](std::string_view end) { return text.ends_with(end); }))
    return true;
  if (text.size() < kShortestToken && has_only(text, "abcdefghijklmnopqrstuvwxyz._-")) return true;
  if (has_any_of(text, "/") && has_only(text, "abcdefghijklmnopqrstuvwxyz0123456789._-/~"))
    return true;
  return starts_in_file_system(text);
}

}  // namespace shardbus_tools
