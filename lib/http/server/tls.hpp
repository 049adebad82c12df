// A server's certificate and key, which can be replaced while connections use the old ones.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "shardbus/http.hpp"

namespace shardbus::http {

// Threads: any.
class TlsIdentity {
 public:
  explicit TlsIdentity(TlsFiles files) : files_(std::move(files)) {}

  // Does nothing without files. Errors: those of check_tls.
  Status load();
  // A gnutls_certificate_credentials_t; null: no TLS.
  [[nodiscard]] std::shared_ptr<void> credentials() const;

 private:
  const TlsFiles files_;
  mutable std::mutex mutex_;
  std::shared_ptr<void> credentials_;
};

}  // namespace shardbus::http
