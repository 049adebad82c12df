#include "lines.hpp"

#include <sodium.h>

#include <iostream>
#include <mutex>
#include <stdexcept>
#include <utility>

namespace conformance {

std::string to_hex(std::string_view bytes) {
  std::string hex(bytes.size() * 2, '\0');
  sodium_bin2hex(hex.data(), hex.size() + 1, reinterpret_cast<const unsigned char*>(bytes.data()),
                 bytes.size());
  return hex;
}

std::string from_hex(std::string_view hex) {
  std::string bytes(hex.size() / 2, '\0');
  if (sodium_hex2bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(), hex.data(),
                     hex.size(), nullptr, nullptr, nullptr) != 0) {
    throw std::invalid_argument("not hexadecimal: " + std::string(hex.substr(0, 40)));
  }
  return bytes;
}

Json parse_command(std::string line) {
  // Unoptimised, the parser takes half a second for a large payload. Hex has no escapes, so it can
  // bypass the parser.
  constexpr std::string_view kField = R"("payload": ")";
  const std::size_t field = line.find(kField);
  if (field == std::string::npos) return Json::parse(line);
  const std::size_t start = field + kField.size();
  std::string payload = line.substr(start, line.find('"', start) - start);
  Json command = Json::parse(line.erase(start, payload.size()));
  command["payload"] = std::move(payload);
  return command;
}

std::chrono::milliseconds timeout_of(const Json& command) {
  return std::chrono::milliseconds(command.at("timeout_ms").get<std::int64_t>());
}

Json result_of(const shardbus::Status& status) {
  if (status.ok()) return Json::object();
  return {{"error", status.name()},
          {"code", static_cast<int>(status.code())},
          {"may_have_happened", shardbus::error_info(status.code()).may_have_happened},
          {"text", status.text()}};
}

void write_line(const Json& message) {
  static std::mutex output;
  // The text of an error may quote a binary id.
  const std::string line = message.dump(-1, ' ', false, Json::error_handler_t::replace);
  const std::lock_guard lock(output);
  std::cout << line << '\n' << std::flush;
}

void write_result(const Json& command, Json result) {
  result["n"] = command.at("n");
  write_line(result);
}

}  // namespace conformance
