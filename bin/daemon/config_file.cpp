// Reads the TOML file. toml++ stays in this file: it is large.
#include <toml++/toml.h>
#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>
#include <sstream>

#include "common/nearest.hpp"
#include "common/redact.hpp"
#include "daemon/config.hpp"

namespace shardbusd {
namespace {

constexpr std::size_t kFileBytesMax = 16U << 20;

// Whether the line starts like `key =`. By hand, because std::regex recurses once per character.
bool is_assignment(std::string_view line) {
  const auto in_key = [](unsigned char c) {
    return std::isalnum(c) != 0 ||
           std::string_view("_.-\"'").find(static_cast<char>(c)) != std::string_view::npos;
  };
  const auto blank = [](unsigned char c) { return std::isspace(c) != 0; };
  const auto* key = std::find_if_not(line.begin(), line.end(), blank);
  const auto* key_end = std::find_if_not(key, line.end(), in_key);
  const auto* sign = std::find_if_not(key_end, line.end(), blank);
  return key != key_end && sign != line.end() && *sign == '=';
}

// The position of the last character of the TOML string that starts at `at`.
std::size_t end_of_string(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const std::string delimiter(text.substr(at, 3) == std::string(3, quote) ? 3 : 1, quote);
  for (at += delimiter.size(); at < text.size(); ++at) {
    if (text.substr(at).starts_with(delimiter))
      return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
    if (text[at] == '\n' && delimiter.size() == 1) return at;
    if (text[at] == '\\' && quote == '"') ++at;
  }
  return text.size();
}

// toml++ recurses once per part of a dotted key and has no limit for that. 0: the text is safe.
std::uint32_t line_nested_too_deeply(std::string_view text) {
  constexpr int kDotsMax = 500;
  int dots = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '#') {
      at = std::min(text.find('\n', at), text.size());
    } else if (text[at] == '"' || text[at] == '\'') {
      at = end_of_string(text, at);
    } else if (text[at] == '.' && ++dots > kDotsMax) {
      return 1 + static_cast<std::uint32_t>(std::ranges::count(text.substr(0, at), '\n'));
    }
  }
  return 0;
}

// Reads one file into settings; `file` is how messages name it.
class FileReader {
 public:
  FileReader(std::string file, Source& source) : file_(std::move(file)), source_(source) {}

  void read(std::string text) {
    // The parser stops at its first error. Blank that line and go on, so that one pass finds all;
    // but only where the line is a whole statement: half of one would bring false errors.
    for (int tries = 0; tries < kMaxSyntaxErrors; ++tries) {
      if (const std::uint32_t line = line_nested_too_deeply(text); line != 0) {
        return problem({{line, 1}, {line, 1}, {}},
                       "too many dotted keys; an option has at most two parts, as in log.level");
      }
      try {
        return read_table(toml::parse(text), "");
      } catch (const toml::parse_error& error) {
        problem(error.source(), "not valid TOML: " + std::string(error.description()));
        if (!blank_line(text, error.source().begin.line)) return;
      }
    }
  }

 private:
  static constexpr int kMaxSyntaxErrors = 50;

  static bool blank_line(std::string& text, std::size_t line) {
    std::size_t begin = 0;
    for (std::size_t i = 1; i < line && begin != std::string::npos; ++i) {
      begin = text.find('\n', begin);
      if (begin != std::string::npos) ++begin;
    }
    if (begin == std::string::npos) return false;
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    if (!is_assignment(std::string_view(text).substr(begin, end - begin))) return false;
    text.erase(begin, end - begin);
    return true;
  }

  void read_table(const toml::table& table, const std::string& prefix) {
    for (const auto& [key, node] : table)
      read_node(prefix + shardbus_tools::without_password(key.str()), node);
  }

  void read_node(const std::string& key, const toml::node& node) {
    const auto found = std::ranges::find(option_table(), key, &Option::key);
    if (found != option_table().end()) {
      read_value(*found, node);
    } else if (const toml::table* table = node.as_table(); table != nullptr && is_section(key)) {
      read_table(*table, key + ".");
    } else if (table != nullptr && !table->empty()) {
      problem(node.source(), "unknown section '" + key + "'");
      read_table(*table, key + ".");
    } else {
      problem(node.source(), unknown_key(key));
    }
  }

  static bool is_section(const std::string& key) {
    return std::ranges::any_of(
        option_table(), [&](const Option& option) { return option.key.starts_with(key + "."); });
  }

  static std::string unknown_key(const std::string& key) {
    const std::string unknown = "unknown key '" + key + "'";
    const std::string last = key.substr(key.rfind('.') + 1);
    const auto elsewhere = std::ranges::find(option_table(), last, [](const Option& option) {
      return option.key.substr(option.key.rfind('.') + 1);
    });
    if (elsewhere != option_table().end())
      return unknown + "; '" + last + "' belongs " + place_of(elsewhere->key);
    std::vector<std::string> keys;
    for (const Option& option : option_table()) keys.emplace_back(option.key);
    std::string near = shardbus_tools::nearest(key, keys);
    if (near.empty()) near = shardbus_tools::nearest(last, keys);
    return unknown + (near.empty() ? "; see shardbusd --help" : "; did you mean '" + near + "'?");
  }

  static std::string place_of(std::string_view key) {
    const std::size_t dot = key.find('.');
    if (dot == std::string_view::npos) return "to the top of the file, before any [section]";
    return "into [" + std::string(key.substr(0, dot)) + "]";
  }

  void read_value(const Option& option, const toml::node& node) {
    std::string wrong_type;
    std::optional<std::vector<std::string>> texts = to_texts(option, node, wrong_type);
    if (!texts) {
      problem(node.source(),
              std::string(option.key) + ": " + wrong_type + "; use " + describe_values(option));
      source_.back().key = option.key;
      return;
    }
    source_.push_back({where(node.source()),
                       static_cast<std::size_t>(&option - option_table().data()), std::move(*texts),
                       "", node.source().begin.line});
  }

  static std::string shown_value(const Option& option, const toml::node& node) {
    std::ostringstream text;
    node.visit([&](const auto& value) { text << value; });
    // An array or table may hold any number of passwords, in any form.
    const bool secret = option.form == Form::store || option.form == Form::file ||
                        shardbus_tools::without_password(text.str()) != text.str();
    return secret ? "the value" : text.str();
  }

  // The value as the texts that `assign` takes, if it has the TOML type of the option.
  static std::optional<std::vector<std::string>> to_texts(const Option& option,
                                                          const toml::node& node,
                                                          std::string& wrong_type) {
    DaemonOptions any;
    const Field field = option.field(any);
    const std::string shown = shown_value(option, node);
    if (std::holds_alternative<bool*>(field)) {
      if (node.is_boolean()) return {{node.ref<bool>() ? "true" : "false"}};
      if (node.is_string()) return {{node.ref<std::string>()}};
      if (node.is_integer()) return {{std::to_string(node.ref<std::int64_t>())}};
      wrong_type = shown + " is neither true nor false";
    } else if (std::holds_alternative<std::uint32_t*>(field) ||
               std::holds_alternative<std::uint64_t*>(field) ||
               std::holds_alternative<std::int64_t*>(field)) {
      if (node.is_integer()) return {{std::to_string(node.ref<std::int64_t>())}};
      wrong_type = shown + " is not a whole number";
    } else if (std::holds_alternative<std::optional<std::uint32_t>*>(field)) {
      if (node.is_integer()) return {{std::to_string(node.ref<std::int64_t>())}};
      if (node.is_string()) return {{node.ref<std::string>()}};
      wrong_type = shown + " is not a whole number";
    } else if (std::holds_alternative<std::vector<std::string>*>(field)) {
      if (node.is_string()) return {{node.ref<std::string>()}};
      if (auto list = to_list(node)) return list;
      wrong_type = shown + " is not a list of strings";
    } else {
      if (node.is_string()) return {{node.ref<std::string>()}};
      wrong_type = shown + " is not a string";
      if (std::holds_alternative<milliseconds*>(field) && node.is_number())
        wrong_type = shown + " needs a unit, such as \"" + shown + "s\"";
    }
    return {};
  }

  static std::optional<std::vector<std::string>> to_list(const toml::node& node) {
    const toml::array* array = node.as_array();
    if (array == nullptr) return {};
    std::vector<std::string> texts;
    for (const toml::node& element : *array) {
      if (!element.is_string()) return {};
      texts.push_back(element.ref<std::string>());
    }
    return texts;
  }

  [[nodiscard]] std::string where(const toml::source_region& at) const {
    return file_ + ":" + std::to_string(at.begin.line);
  }
  void problem(const toml::source_region& at, const std::string& text) {
    source_.push_back({where(at), 0, {}, text, at.begin.line});
  }

  std::string file_;
  Source& source_;
};

}  // namespace

Source read_file(const std::filesystem::path& file) {
  Source source;
  errno = 0;
  std::ifstream stream(file, std::ios::binary);
  const int reason = errno;
  std::error_code error;
  const bool folder = std::filesystem::is_directory(file, error);
  if (!stream || folder) {
    const std::string why = folder ? "it is a folder" : std::strerror(reason);
    source.push_back(
        {shardbus_tools::without_password(file.string()), 0, {}, "cannot be read: " + why});
    return source;
  }
  std::string text;
  for (std::array<char, 4096> block{}; stream && text.size() <= kFileBytesMax;) {
    stream.read(block.data(), block.size());
    text.append(block.data(), static_cast<std::size_t>(stream.gcount()));
  }
  if (stream.bad() || text.size() > kFileBytesMax) {
    const std::string why = stream.bad() ? std::strerror(errno) : "it is larger than 16 MiB";
    source.push_back({file.string(), 0, {}, "cannot be read: " + why + "; check the path"});
    return source;
  }
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) {
    source.push_back({file.string(), 0, {}, "is UTF-16; save it as UTF-8"});
    return source;
  }
  FileReader(file.string(), source).read(text);
  // Syntax errors were found before, and toml++ sorts by key; messages come in the file's order.
  std::ranges::stable_sort(source, {}, &Setting::line);
  return source;
}

}  // namespace shardbusd
