// What a request addresses, and its response.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace shardbus::http {

// All parts are percent-decoded, and may hold any bytes.
struct Target {
  [[nodiscard]] std::string path() const;

  std::vector<std::string> segments;  // at least one; "/a/" has "a" and ""
  std::multimap<std::string, std::string> parameters;
  std::string authority;    // of an absolute URL, which replaces the Host header
  bool well_formed = true;  // false: a `%` lacked its digits and was kept, or the first `/` did
};

// libmicrohttpd's own decoding would confuse %2F with a slash, and end at %00.
Target parse_target(std::string_view text);

using Headers = std::vector<std::pair<const char*, std::string>>;

struct Response {
  int status = 200;
  std::string body{};
  const char* content_type = "text/plain; charset=utf-8";  // null: none
  Headers headers{};
};

const char* content_type_of(std::string_view file_name);

}  // namespace shardbus::http
