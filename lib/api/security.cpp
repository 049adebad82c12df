#include "shardbus/security.hpp"

#include <cstdio>

#include "security/certificate.hpp"
#include "security/credentials.hpp"
#include "security/files.hpp"
#include "security/key_text.hpp"
#include "transport/curve.hpp"

namespace shardbus {

Result<KeyPair> generate_key_pair() {
  return transport::new_key_pair();
}

Result<KeyPair> read_certificate(const std::string& path) {
  return security::load_certificate(path);
}

Status write_certificates(const std::string& stem, const KeyPair& keys) {
  if (const std::string fault = security::fault_of_key(keys.secret_key); !fault.empty())
    return {Errc::invalid_argument, "secret_key " + fault + "; use generate_key_pair"};
  const Result<std::string> derived = transport::public_key_of(keys.secret_key);
  if (!derived) return derived.error();
  if (*derived != keys.public_key)
    return {Errc::invalid_argument, "the keys are not a pair; use generate_key_pair"};
  const std::string secret_file = stem + ".key_secret";
  Status written = security::create_file(secret_file, security::format_certificate(keys), 0600);
  if (!written) return written;
  written =
      security::create_file(stem + ".key", security::format_certificate({keys.public_key}), 0644);
  if (!written) (void)std::remove(secret_file.c_str());
  return written;
}

Status check_security(const NodeSecurity& security) {
  const Result<security::NodeCredentials> credentials = security::load_credentials(security);
  return credentials ? Status() : credentials.error();
}

}  // namespace shardbus
