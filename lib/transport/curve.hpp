// libzmq's functions for CURVE keys. All keys here are 40 characters of valid Z85.
#pragma once

#include <string>
#include <string_view>

#include "shardbus/security.hpp"
#include "transport/socket.hpp"

namespace shardbus::transport {

// Errors of both: config_mismatch (libzmq has no CURVE).
Result<KeyPair> new_key_pair();
Result<std::string> public_key_of(const std::string& secret_key);
// Empty unless `raw` has 32 bytes.
std::string key_text(std::string_view raw);

// For the binds that follow. ZAP requests of the socket carry `domain`.
void set_curve_server(Socket& socket, const KeyPair& own, const std::string& domain);
// For the connects that follow.
void set_curve_client(Socket& socket, const KeyPair& own, const std::string& server_key);
// The key that the sender of a received frame has proved; empty if there is none.
std::string_view sender_key(const Frame& frame);

}  // namespace shardbus::transport
