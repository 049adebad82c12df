#include "ctl/id_text.hpp"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>

#include "common/controls.hpp"

namespace shardbusctl {

std::string hex_of(std::string_view bytes) {
  std::string hex;
  for (const char c : bytes) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    hex += kDigits[static_cast<unsigned char>(c) >> 4];
    hex += kDigits[static_cast<unsigned char>(c) & 15];
  }
  return hex;
}

std::string printable(std::string_view text) {
  std::string out;
  std::size_t escaped_until = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    escaped_until = std::max(escaped_until, i + shardbus_tools::control_size(text.substr(i)));
    out += i < escaped_until ? "\\x" + hex_of(text.substr(i, 1)) : std::string(1, text[i]);
  }
  return out;
}

std::string shell_word(std::string_view id) {
  const auto plain = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("_-.,:/%+@").find(c) != std::string_view::npos;
  };
  if (!id.empty() && std::ranges::all_of(id, plain)) return std::string(id);
  if (id_json(id).is_string() && printable(id) == id && id.find('\'') == std::string_view::npos) {
    return "'" + std::string(id) + "'";
  }
  std::string word = "$'";
  for (const char c : id) word += plain(c) ? std::string(1, c) : "\\x" + hex_of({&c, 1});
  return word + "'";
}

Json id_json(std::string_view id) {
  Json text = std::string(id);
  try {
    (void)text.dump();
    return text;
  } catch (const Json::type_error&) {
    return {{"$bin", hex_of(id)}};
  }
}

}  // namespace shardbusctl
