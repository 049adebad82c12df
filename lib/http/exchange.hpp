// A GET request and its response, without the details of HTTP.
#pragma once

#include <map>
#include <string>

namespace shardbus::http {

struct Request {
  std::string path;
  std::multimap<std::string, std::string> parameters;
};

struct Response {
  int status = 200;
  std::string body;
  std::string content_type = "text/plain; charset=utf-8";
};

}  // namespace shardbus::http
