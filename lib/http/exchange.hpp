// A request and its response, without the details of HTTP.
#pragma once

#include <map>
#include <string>

namespace shardbus::http {

struct Request {
  std::string path;
  std::multimap<std::string, std::string> parameters;
  bool reads = true;  // GET or HEAD
  std::string authorization{};
};

struct Response {
  int status = 200;
  std::string body;
  std::string content_type = "text/plain; charset=utf-8";
  std::multimap<std::string, std::string> headers{};
};

}  // namespace shardbus::http
