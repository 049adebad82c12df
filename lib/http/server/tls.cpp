#include "http/server/tls.hpp"

#include <gnutls/gnutls.h>
#include <microhttpd.h>

#include "security/files.hpp"

namespace shardbus {

Status http::TlsIdentity::load() {
  if (files_.certificate.empty() && files_.key.empty()) return {};
  if (files_.certificate.empty() || files_.key.empty())
    return {Errc::invalid_argument, "TLS needs both a certificate and its key"};
  if (MHD_is_feature_supported(MHD_FEATURE_TLS) != MHD_YES)
    return {Errc::invalid_argument, "libmicrohttpd was built without TLS; use a proxy for it"};
  constexpr std::size_t kPemBytesMax = std::size_t{1} << 20;
  Result<std::string> certificate = security::read_file(files_.certificate, kPemBytesMax);
  if (!certificate) return certificate.error();
  Result<std::string> key = security::read_file(files_.key, kPemBytesMax);
  if (!key) return key.error();
  gnutls_certificate_credentials_t made = nullptr;
  if (gnutls_certificate_allocate_credentials(&made) < 0) return Status(Errc::exhausted);
  std::shared_ptr<void> owner(made, gnutls_certificate_free_credentials);
  const auto datum = [](std::string& text) {
    return gnutls_datum_t{reinterpret_cast<unsigned char*>(text.data()),
                          static_cast<unsigned>(text.size())};
  };
  const gnutls_datum_t chain = datum(*certificate), secret = datum(*key);
  const int error = gnutls_certificate_set_x509_key_mem(made, &chain, &secret, GNUTLS_X509_FMT_PEM);
  if (error < 0) {
    return {Errc::invalid_argument,
            files_.certificate + " and " + files_.key + ": " + gnutls_strerror(error) +
                " Give a PEM certificate and its PEM key, without a password"};
  }
  const std::lock_guard lock(mutex_);
  credentials_ = std::move(owner);
  return {};
}

std::shared_ptr<void> http::TlsIdentity::credentials() const {
  const std::lock_guard lock(mutex_);
  return credentials_;
}

Status check_tls(const TlsFiles& files) {
  return http::TlsIdentity(files).load();
}

}  // namespace shardbus
