// Tells a cache whether two references to one id can give different replies.
#pragma once

#include <string>

#include "shardbus/message.hpp"

namespace shardbus::detail {

// For a messenger that changes where replies come from, or that wraps one that may.
class ReplySource {
 public:
  virtual ~ReplySource() = default;
  [[nodiscard]] virtual std::string reply_source() const = 0;
};

// Empty: the entity itself.
inline std::string reply_source_of(const Messenger& via) {
  const auto* const source = dynamic_cast<const ReplySource*>(&via);
  return source == nullptr ? std::string() : source->reply_source();
}

}  // namespace shardbus::detail
