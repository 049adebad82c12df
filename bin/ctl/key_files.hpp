// Creates key files. Nothing here replaces a file, and a failure leaves none behind.
#pragma once

#include <filesystem>
#include <string>

namespace shardbusctl {

struct CertificateFiles {
  std::string public_key, public_file, secret_file;
};

struct ClusterKeys {
  CertificateFiles node, admin;
  std::string access_file, http_token_file;
};

// Errors end the command. Missing folders are created.
CertificateFiles create_certificates(const std::filesystem::path& stem);
// A node key, a client `admin` with all rights, their access file and an HTTP token.
ClusterKeys create_cluster_keys(const std::filesystem::path& folder);

}  // namespace shardbusctl
