// Recent failures of handlers, for operators.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "base/time.hpp"

namespace shardbus::runtime {

// Keeps the methods that failed last, each with its count and its latest texts. All of it fits one
// reply.
class FailureLog {
 public:
  struct Failure {
    std::string id;
    std::string text;  // UTF-8
    Time at;
  };
  struct Method {
    std::uint64_t count = 0;
    std::deque<Failure> latest;  // newest last
  };
  using Methods = std::map<std::pair<std::string, std::string>, Method>;  // by type and name

  void add(const std::string& type, std::string_view method, Failure failure);
  [[nodiscard]] const Methods& methods() const { return methods_; }

 private:
  Methods methods_;
};

}  // namespace shardbus::runtime
