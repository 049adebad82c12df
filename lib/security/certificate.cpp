#include "security/certificate.hpp"

#include <algorithm>

#include "security/encoding.hpp"
#include "security/key_text.hpp"

namespace shardbus::security {
namespace {

constexpr std::string_view kBlanks = " \t\r";

std::string_view stripped(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

// '#' is a digit of Z85, so a comment can follow only a closing quote or a blank.
std::string_view value_of(std::string_view text) {
  if (!text.starts_with('"') && !text.starts_with('\''))
    return text.substr(0, text.find_first_of(kBlanks));
  return text.substr(1, text.find(text.front(), 1) - 1);
}

Status bad_key(const std::string& name, std::size_t line, const std::string& field,
               const std::string& fault) {
  return {Errc::invalid_argument, name + ":" + std::to_string(line) + ": " + field + " " + fault +
                                      "; restore the file or replace it"};
}

}  // namespace

Result<KeyPair> parse_certificate(std::string_view text, const std::string& name) {
  if (is_utf16(text)) return Status(Errc::invalid_argument, name + ":1: " + kUtf16Fault);
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  KeyPair keys;
  bool in_curve = false;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::string_view content = stripped(line);
    if (content.empty() || content.starts_with('#')) continue;
    const std::size_t equals = content.find('=');
    if (content.data() == line.data() && equals == std::string_view::npos)
      in_curve = value_of(content) == "curve";
    if (!in_curve || equals == std::string_view::npos) continue;
    const std::string field(stripped(content.substr(0, equals)));
    if (field != "public-key" && field != "secret-key") continue;
    std::string& key = field == "public-key" ? keys.public_key : keys.secret_key;
    const std::string_view value = value_of(stripped(content.substr(equals + 1)));
    const std::string fault = key.empty() ? fault_of_key(value) : "is given twice";
    if (!fault.empty()) return bad_key(name, number, field, fault);
    key = value;
  }
  if (!keys.public_key.empty()) return keys;
  return Status(Errc::invalid_argument,
                name +
                    ": has no public-key in a curve section; `shardbusctl keygen` writes a "
                    "certificate");
}

std::string format_certificate(const KeyPair& keys) {
  const bool secret = !keys.secret_key.empty();
  std::string text = secret ? "#   ZeroMQ CURVE secret certificate. Do not share this file.\n"
                            : "#   ZeroMQ CURVE public certificate.\n";
  text += "\nmetadata\ncurve\n    public-key = \"" + keys.public_key + "\"\n";
  return secret ? text + "    secret-key = \"" + keys.secret_key + "\"\n" : text;
}

}  // namespace shardbus::security
