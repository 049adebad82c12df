// The line protocol between the driver and this runner (../README.md).
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "shardbus/status.hpp"

namespace conformance {

using Json = nlohmann::json;

std::string to_hex(std::string_view bytes);
// Throws std::invalid_argument if `hex` is malformed.
std::string from_hex(std::string_view hex);

// Throws Json::exception if `line` is malformed.
Json parse_command(std::string line);
std::chrono::milliseconds timeout_of(const Json& command);
// The fields of a result that describe `status`; none if it is ok.
Json result_of(const shardbus::Status& status);
// Writes one line to stdout. Safe from any thread.
void write_line(const Json& message);
void write_result(const Json& command, Json result);

}  // namespace conformance
