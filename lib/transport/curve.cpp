#include "transport/curve.hpp"

#include <array>

namespace shardbus::transport {
namespace {

constexpr std::size_t kRawKeyBytes = 32;
constexpr int kZapEnforceDomain = 93;  // a draft option's number; 4.3.4 honours it
using KeyBuffer = std::array<char, 41>;

Status no_curve() {
  return {Errc::config_mismatch, "this libzmq has no CURVE; install one built with libsodium"};
}

}  // namespace

Result<KeyPair> new_key_pair() {
  KeyBuffer public_key{};
  KeyBuffer secret_key{};
  if (zmq_curve_keypair(public_key.data(), secret_key.data()) != 0) return no_curve();
  return KeyPair{public_key.data(), secret_key.data()};
}

Result<std::string> public_key_of(const std::string& secret_key) {
  KeyBuffer public_key{};
  if (zmq_curve_public(public_key.data(), secret_key.c_str()) != 0) return no_curve();
  return std::string(public_key.data());
}

std::string key_text(std::string_view raw) {
  if (raw.size() != kRawKeyBytes) return {};
  KeyBuffer text{};
  zmq_z85_encode(text.data(), reinterpret_cast<const std::uint8_t*>(raw.data()), raw.size());
  return text.data();
}

void set_curve_server(Socket& socket, const KeyPair& own, const std::string& domain) {
  socket.set(zmq::sockopt::curve_server, true);
  socket.set(zmq::sockopt::curve_secretkey, own.secret_key);
  socket.set(zmq::sockopt::zap_domain, domain);
  // Without this, libzmq admits every key when no handler answers. Where the option is unknown,
  // such a peer's frames still lack a key, for which their readers drop them.
  const int on = 1;
  (void)zmq_setsockopt(socket.handle(), kZapEnforceDomain, &on, sizeof on);
}

void set_curve_client(Socket& socket, const KeyPair& own, const std::string& server_key) {
  socket.set(zmq::sockopt::curve_serverkey, server_key);
  socket.set(zmq::sockopt::curve_publickey, own.public_key);
  socket.set(zmq::sockopt::curve_secretkey, own.secret_key);
}

std::string_view sender_key(const Frame& frame) {
  const char* const key = zmq_msg_gets(frame.handle(), "User-Id");
  return key == nullptr ? std::string_view() : key;
}

}  // namespace shardbus::transport
