#include "security/credentials.hpp"

#include <algorithm>
#include <utility>

#include "security/access_file.hpp"
#include "security/certificate.hpp"
#include "security/files.hpp"
#include "security/key_text.hpp"
#include "transport/curve.hpp"

namespace shardbus::security {
namespace {

constexpr std::size_t kCertificateBytesMax = std::size_t{64} << 10;

Status of_option(const std::string& option, const Status& fault) {
  return {fault.code(), option + ": " + fault.text()};
}

Result<KeyPair> load_own_keys(const std::string& option, const std::string& path) {
  Result<KeyPair> keys = load_certificate(path);
  if (!keys) return of_option(option, keys.error());
  if (!keys->secret_key.empty()) return keys;
  return Status(Errc::invalid_argument, option + ": " + without_keys(path) +
                                            " has no secret key; give the .key_secret file");
}

Result<std::vector<std::string>> load_server_keys(const std::string& path) {
  const Result<std::vector<std::string>> files = certificates_in(path);
  if (!files) return files.error();
  std::vector<std::string> keys;
  for (const std::string& file : *files) {
    const Result<KeyPair> certificate = load_certificate(file);
    if (!certificate) return certificate.error();
    if (!certificate->secret_key.empty()) {
      return Status(
          Errc::invalid_argument,
          without_keys(file) + " is a secret certificate; give the node's public .key file");
    }
    if (std::ranges::find(keys, certificate->public_key) == keys.end())
      keys.push_back(certificate->public_key);
  }
  return keys;
}

}  // namespace

Result<KeyPair> load_certificate(const std::string& path) {
  const Result<std::string> text = read_file(path, kCertificateBytesMax);
  if (!text) return text.error();
  Result<KeyPair> keys = parse_certificate(*text, path);
  if (!keys || keys->secret_key.empty()) return keys;
  const Result<std::string> derived = transport::public_key_of(keys->secret_key);
  if (!derived) return derived.error();
  if (*derived == keys->public_key) return keys;
  return Status(
      Errc::invalid_argument,
      path + ": public-key and secret-key are not a pair; restore the file or replace it");
}

transport::Keyring::Keys NodeCredentials::keys() const {
  transport::Keyring::Keys all{own, policy->node_keys};
  for (const auto& [key, rights] : policy->clients) all.clients.insert(key);
  return all;
}

Result<std::shared_ptr<const access::Policy>> load_policy(const NodeSecurity& security,
                                                          const std::string& own_key) {
  if (security.access_file.empty())
    return std::make_shared<const access::Policy>(access::Policy{{own_key}});
  const Result<std::string> text = read_file(security.access_file, kAccessFileBytesMax);
  if (!text) return of_option("access_file", text.error());
  Result<access::Policy> policy = parse_access_file(*text, security.access_file, own_key);
  if (!policy) return policy.error();
  return std::make_shared<const access::Policy>(std::move(*policy));
}

Result<NodeCredentials> load_credentials(const NodeSecurity& security) {
  if (security.node_key.empty()) {
    if (!security.require_auth && security.access_file.empty()) return NodeCredentials{};
    return Status(Errc::invalid_argument,
                  std::string(security.require_auth ? "require_auth is on" : "access_file is set") +
                      ", but node_key is not; `shardbusctl keygen --cluster FOLDER` writes the "
                      "keys and an access file");
  }
  Result<KeyPair> own = load_own_keys("node_key", security.node_key);
  auto policy = load_policy(security, own ? own->public_key : "");
  if (!own && !policy)
    return Status(own.error().code(), own.error().text() + "\n" + policy.error().text());
  if (!own) return own.error();
  if (!policy) return policy.error();
  return NodeCredentials{std::move(*own), std::move(*policy)};
}

Result<transport::Keyring::Keys> load_keys(const ClientSecurity& security) {
  if (security.client_key.empty() || security.server_key.empty()) {
    return Status(Errc::invalid_argument,
                  security.client_key.empty()
                      ? "server_key is set without client_key; give the client's .key_secret file"
                      : "client_key is set without server_key; give the node's .key file");
  }
  Result<KeyPair> own = load_own_keys("client_key", security.client_key);
  if (!own) return own.error();
  Result<std::vector<std::string>> servers = load_server_keys(security.server_key);
  if (!servers) return of_option("server_key", servers.error());
  return transport::Keyring::Keys{std::move(*own), std::move(*servers)};
}

}  // namespace shardbus::security
