#include "ctl/key_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <shardbus/security.hpp>
#include <system_error>
#include <vector>

#include "ctl/id_text.hpp"
#include "ctl/session.hpp"
#include "os/random.hpp"

namespace shardbusctl {
namespace {

[[noreturn]] void fail_to_create(const std::string& path, int error) {
  fail(Exit::failed, error == EEXIST
                         ? path +
                               " exists, and keygen never replaces a file; choose "
                               "another name, or remove it"
                         : path + " cannot be created: " + std::generic_category().message(error));
}

// Removes the files that it created, unless `keep` was called.
class NewFiles {
 public:
  explicit NewFiles(const std::filesystem::path& folder) {
    std::error_code error;
    if (!folder.empty()) std::filesystem::create_directories(folder, error);
    if (error) fail_to_create(folder, error.value() == EEXIST ? ENOTDIR : error.value());
  }
  ~NewFiles() {
    for (const std::string& path : created_) ::unlink(path.c_str());
  }
  NewFiles(const NewFiles&) = delete;
  NewFiles& operator=(const NewFiles&) = delete;

  CertificateFiles add_certificates(const std::string& stem) {
    const auto keys = shardbus::generate_key_pair();
    if (!keys) fail(keys.error());
    if (const shardbus::Status written = shardbus::write_certificates(stem, *keys); !written)
      fail(Exit::failed, written.text());
    CertificateFiles files{keys->public_key, stem + ".key", stem + ".key_secret"};
    created_.insert(created_.end(), {files.public_file, files.secret_file});
    return files;
  }

  std::string add(const std::string& path, const std::string& content, mode_t mode) {
    const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (descriptor < 0) fail_to_create(path, errno);
    created_.push_back(path);
    errno = ENOSPC;  // a short write sets none
    const bool done = ::write(descriptor, content.data(), content.size()) == std::ssize(content) &&
                      ::fsync(descriptor) == 0;
    const int error = errno;
    ::close(descriptor);
    if (!done) fail_to_create(path, error);
    return path;
  }

  void keep() { created_.clear(); }

 private:
  std::vector<std::string> created_;
};

std::string random_token() {
  std::string bytes(32, '\0');
  if (shardbus::os::read_random(bytes.data(), bytes.size()) != std::ssize(bytes))
    fail(Exit::failed, "the system has no random bytes: " + std::generic_category().message(errno));
  return hex_of(bytes);
}

std::string first_access_file(const ClusterKeys& keys) {
  return R"(# Who may connect, and what each client may do. Nodes read this file again on SIGHUP.
version = 1
nodes = [")" +
         keys.node.public_key + R"("]

[clients.admin]
keys = [")" +
         keys.admin.public_key + R"("]
call = { "*" = ["*"] }
host = ["*"]
admin = true

# For each further client, run `shardbusctl keygen NAME` and add its public key:
# [clients.NAME]
# keys = ["..."]
# call = { counter = ["get", "add"], cart = ["*"] }
# host = ["cart"]
# monitor = true
# rate = 1000
)";
}

}  // namespace

CertificateFiles create_certificates(const std::filesystem::path& stem) {
  NewFiles files(stem.parent_path());
  CertificateFiles created = files.add_certificates(stem);
  files.keep();
  return created;
}

ClusterKeys create_cluster_keys(const std::filesystem::path& folder) {
  NewFiles files(folder);
  ClusterKeys keys;
  keys.node = files.add_certificates(folder / "node");
  keys.admin = files.add_certificates(folder / "admin");
  keys.http_token_file = files.add(folder / "http.token", random_token() + "\n", 0600);
  keys.access_file = files.add(folder / "access.toml", first_access_file(keys), 0644);
  files.keep();
  return keys;
}

}  // namespace shardbusctl
