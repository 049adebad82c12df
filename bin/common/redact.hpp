// Hides database passwords and keys in text that a user typed and a message repeats.
#pragma once

#include <shardbus/store.hpp>
#include <string>
#include <string_view>

#include "common/secrets.hpp"

namespace shardbus_tools {

// For a value of any option, because a store URL or a key may have been given to the wrong one.
inline std::string without_password(std::string_view text) {
  if (looks_like_key(text)) return "(hidden key)";
  const bool has_login = text.find('@', text.find(":/")) != std::string_view::npos;
  const bool has_keyword = text.find('=', text.find("password")) != std::string_view::npos;
  if (text.starts_with("file:") || !(has_login || has_keyword)) return std::string(text);
  return shardbus::redact_store_url(text);
}

}  // namespace shardbus_tools
