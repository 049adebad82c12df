// Names a dropped tell in the log, so that an operator can find its source and send it again.
#pragma once

#include <string>
#include <string_view>

#include "wire/limits.hpp"

namespace shardbus::runtime {

struct TellName {
  std::string_view type, id, method;

  template <class Message>
  [[nodiscard]] static TellName of(const Message& tell) {
    return {tell.type, tell.id, tell.method};
  }

  // A long `reason` is cut, so that the names still fit into the text of a reply.
  [[nodiscard, gnu::cold]] std::string appended_to(std::string_view reason) const {
    const std::string names =
        " type=" + std::string(type) + " id=" + std::string(id) + " method=" + std::string(method);
    const std::size_t room =
        names.size() < wire::kTextBytesMax ? wire::kTextBytesMax - names.size() : 0;
    return std::string(reason.substr(0, room)) + names;
  }
};

}  // namespace shardbus::runtime
