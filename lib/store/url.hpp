// Store URLs.
#pragma once

#include "shardbus/store.hpp"

namespace shardbus::store {

enum class Driver : std::uint8_t { memory, sqlite, postgresql };

struct StoreUrl {
  Driver driver = Driver::memory;
  std::string target{};  // the path of the file, or the URL for libpq
};

// Throws ResultError (invalid_argument).
StoreUrl parse_store_url(std::string_view url);
// Also true for other secrets, and when in doubt.
bool has_password(std::string_view url);

}  // namespace shardbus::store
