// The token that requests must present.
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace shardbus::http {

// Threads: any.
class Token {
 public:
  // An empty token admits every request.
  explicit Token(std::string secret) : secret_(std::move(secret)) {}

  void replace(std::string secret);
  // `authorization` is the value of that header. The time taken does not depend on how much of
  // the token is right.
  [[nodiscard]] bool admits(std::string_view authorization) const;
  // Likewise, but an empty token matches nothing.
  [[nodiscard]] bool matches(std::string_view authorization) const;

 private:
  mutable std::mutex mutex_;
  std::string secret_;
};

}  // namespace shardbus::http
