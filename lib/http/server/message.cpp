#include "http/server/message.hpp"

#include "http/text.hpp"

namespace shardbus::http {

namespace {

std::string percent_decoded(std::string_view text, char plus, bool& well_formed) {
  std::string bytes;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i] == '+' ? plus : text[i];
    } else if (const auto byte = from_hex(text.substr(i + 1, 2)); byte && !byte->empty()) {
      bytes += *byte;
      i += 2;
    } else {
      bytes += '%';
      well_formed = false;
    }
  }
  return bytes;
}

}  // namespace

std::string Target::path() const {
  std::string text;
  for (const std::string& segment : segments) text.append("/").append(segment);
  return text;
}

Target parse_target(std::string_view text) {
  Target target;
  std::string_view path = take_until(text, '?');
  target.well_formed = path.starts_with('/');
  if (target.well_formed) {
    path.remove_prefix(1);
  } else if (const std::string start = lower_case(path.substr(0, 8));
             start.starts_with("http://") || start == "https://") {
    path.remove_prefix(start.find("//") + 2);
    target.authority = take_until(path, '/');
    target.well_formed =
        !target.authority.empty() && target.authority.find('@') == std::string::npos;
  }
  target.segments.reserve(4);
  for (bool more = true; more;) {
    more = path.find('/') != std::string_view::npos;
    target.segments.push_back(percent_decoded(take_until(path, '/'), '+', target.well_formed));
  }
  while (!text.empty()) {
    std::string_view value = take_until(text, '&');
    if (value.empty()) continue;
    std::string name = percent_decoded(take_until(value, '='), ' ', target.well_formed);
    target.parameters.emplace(std::move(name), percent_decoded(value, ' ', target.well_formed));
  }
  return target;
}

const char* content_type_of(std::string_view file_name) {
  static constexpr std::pair<std::string_view, const char*> kTypes[] = {
      {".html", "text/html; charset=utf-8"},
      {".css", "text/css; charset=utf-8"},
      {".js", "text/javascript; charset=utf-8"},
      {".mjs", "text/javascript; charset=utf-8"},
      {".txt", "text/plain; charset=utf-8"},
      {".json", "application/json"},
      {".wasm", "application/wasm"},
      {".pdf", "application/pdf"},
      {".svg", "image/svg+xml"},
      {".png", "image/png"},
      {".jpg", "image/jpeg"},
      {".jpeg", "image/jpeg"},
      {".gif", "image/gif"},
      {".webp", "image/webp"},
      {".ico", "image/x-icon"},
      {".woff2", "font/woff2"}};
  const std::string name = lower_case(file_name);
  for (const auto& [suffix, type] : kTypes) {
    if (name.ends_with(suffix)) return type;
  }
  return "application/octet-stream";
}

}  // namespace shardbus::http
