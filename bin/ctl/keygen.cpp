#include "ctl/keygen.hpp"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/id_text.hpp"
#include "ctl/key_files.hpp"
#include "ctl/operate.hpp"

namespace shardbusctl {
namespace {

Json certificate_json(const CertificateFiles& files) {
  return {{"public_key", files.public_key},
          {"public_file", files.public_file},
          {"secret_file", files.secret_file}};
}

void keygen_pair(const Globals& globals, const std::filesystem::path& stem) {
  if (!stem.has_filename() || stem.filename() == "." || stem.filename() == "..")
    fail(Exit::usage, "keygen needs a name such as keys/alice, or --cluster FOLDER");
  const CertificateFiles files = create_certificates(stem);
  print(globals, certificate_json(files), [&](const Json&) { return files.public_key + "\n"; });
}

void keygen_cluster(const Globals& globals, const std::string& folder) {
  if (folder.empty()) fail(Exit::usage, "--cluster needs a folder");
  const ClusterKeys keys = create_cluster_keys(folder);
  const Json json = {{"node", certificate_json(keys.node)},
                     {"admin", certificate_json(keys.admin)},
                     {"access_file", keys.access_file},
                     {"http_token_file", keys.http_token_file}};
  print(globals, json, [&](const Json&) {
    return "Start every node with:\n  --node-key " + shell_word(keys.node.secret_file) +
           " --access-file " + shell_word(keys.access_file) + " --http-token-file " +
           shell_word(keys.http_token_file) + "\nRun shardbusctl with:\n  --client-key " +
           shell_word(keys.admin.secret_file) + " --server-key " +
           shell_word(keys.node.public_file) + "\n";
  });
}

}  // namespace

void add_keygen(CLI::App& app, const Globals& globals) {
  auto path = std::make_shared<std::string>();
  CLI::App& command = add_command(app, "keygen", "Create a key pair, or all keys of a cluster.");
  CLI::Option* stem = command.add_option(
      "STEM", *path, "Write STEM.key and STEM.key_secret, and print the public key.");
  const CLI::Option* cluster =
      command
          .add_option("--cluster", *path,
                      "Write a node key, an admin key, http.token and access.toml into a folder.")
          ->type_name("FOLDER")
          ->excludes(stem);
  command.footer("It needs no cluster, and never replaces a file.");
  command.callback([&globals, path, cluster] {
    if (cluster->count() > 0) return keygen_cluster(globals, *path);
    keygen_pair(globals, *path);
  });
}

}  // namespace shardbusctl
