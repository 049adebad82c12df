#include "daemon/token_file.hpp"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <shardbus/http.hpp>
#include <system_error>

#include "common/words.hpp"

namespace shardbusd {

shardbus::Result<std::string> read_token_file(const std::string& path) {
  constexpr std::size_t kBytesMax = 4096;
  const auto refusal = [&](const std::string& fault) {
    return shardbus::Status(shardbus::Errc::invalid_argument, path + ": " + fault);
  };
  // A pipe could block for ever, and could not be read again on SIGHUP.
  if (std::error_code error; !std::filesystem::is_regular_file(path, error))
    return refusal("cannot be read: " + (error ? error.message() : "it is not a regular file"));
  std::ifstream file(path, std::ios::binary);
  std::string content(kBytesMax + 1, '\0');
  if (!file || file.read(content.data(), std::ssize(content)).bad())
    return refusal("cannot be read: " + std::generic_category().message(errno));
  content.resize(static_cast<std::size_t>(file.gcount()));
  if (content.size() > kBytesMax) return refusal("it is larger than 4 KiB; check the path");
  if (content.starts_with("\xef\xbb\xbf")) content.erase(0, 3);
  std::string token(shardbus_tools::trimmed(content));
#ifdef SHARDBUS_WITH_HTTP
  if (const shardbus::Status valid = shardbus::HttpEndpoint::check_token(token); !valid)
    return refusal(valid.text() + "; `openssl rand -hex 32` makes one");
#endif
  return token;
}

}  // namespace shardbusd
