// The smallest program of a user: includes an installed header and calls into the library.

#if __has_include(<shardbus/shardbus.hpp>)
#include <shardbus/shardbus.hpp>
#endif
#include <shardbus/status.hpp>
#include <shardbus/store.hpp>

int main() {
  const shardbus::ErrorInfo& info = shardbus::error_info(shardbus::Errc{1});
  // Makes a static link need the libraries of the store drivers.
  if (!shardbus::open_store({.url = "memory"}, "consumer")) return 1;
  return info.name.empty() ? 1 : 0;
}
