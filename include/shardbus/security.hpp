// Keys, access rules, the audit log and limits. lib/docs/deploy/security.md is the manual.
//
// Threads: all functions are safe from any. They read or write files, so keep them out of inline
// handlers. No error text contains a secret key.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "shardbus/export.hpp"
#include "shardbus/status.hpp"

namespace shardbus {

// A CURVE key pair; each key is 40 characters of Z85.
struct KeyPair {
  std::string public_key{};
  std::string secret_key{};  // empty in a public certificate
};

// Errors: config_mismatch (libzmq was built without CURVE).
SHARDBUS_EXPORT Result<KeyPair> generate_key_pair();
// Reads a public or secret certificate in ZeroMQ's text format.
// Errors: invalid_argument (names the file and its fault), and those of generate_key_pair.
SHARDBUS_EXPORT Result<KeyPair> read_certificate(const std::string& path);
// Writes `stem`.key and, readable by its owner only, `stem`.key_secret: both or neither. It never
// replaces a file. Errors: invalid_argument (names the file and the reason).
SHARDBUS_EXPORT Status write_certificates(const std::string& stem, const KeyPair& keys);

// One entry of the audit log. An action has one when it is requested and one when it ends.
struct AuditRecord {
  std::chrono::system_clock::time_point time{};
  std::uint64_t serial = 0;  // the same in both records of an action; 0: it has only this one
  // The name in the access file, "(node)" for a node key, "(anonymous)" on a node without a key,
  // or "(local)" for a call from the node's own process.
  std::string client{};
  std::string key{};        // the client's public key, if it has one
  std::string action{};     // an administrative method, or "reload"
  std::string target{};     // the node that was addressed; empty: this one
  std::string arguments{};  // for display: at most 1 KiB, not necessarily UTF-8
  std::string outcome{};    // "requested", "ok", or the name of an error
};
// Called from threads of the library, one call at a time; must not call back into it.
using AuditSink = std::function<void(const AuditRecord&)>;

struct NodeSecurity {
  // The node's secret certificate. With it, every socket is encrypted and authenticated; empty:
  // none is. Whoever has this key is a member of the cluster.
  std::string node_key{};
  // TOML file with the keys and rights of clients, and further node keys. It needs `node_key`.
  // Empty: only this node's own key is admitted.
  std::string access_file{};
  bool require_auth = false;  // refuse to start without `node_key`
  AuditSink audit{};          // empty: records go to the log as `audit.action`
};

// Checks the settings and their files as Node::start does. Errors: invalid_argument (names the
// option, file and line; one line of text for each fault), and those of generate_key_pair.
SHARDBUS_EXPORT Status check_security(const NodeSecurity& security);

// Both fields or neither. The files are read again after a failed handshake, so a running client
// finds a new server key.
struct ClientSecurity {
  std::string client_key{};  // the client's secret certificate
  // The public certificate of the nodes, or a folder in which each *.key file is one.
  std::string server_key{};
};

// 0 means no limit.
struct NodeLimits {
  // Connections that have not sent their first message yet, over all ports. One more closes the
  // oldest. Unset: 1024 for a node with a key, otherwise no limit.
  std::optional<std::uint32_t> max_handshakes{};
  // Tells and asks per second for each client that has no `rate` in the access file; without a
  // node key, for each session. Further asks get `overloaded`, and tells wait for credit.
  std::uint32_t client_rate = 0;
  // Resident memory of the process, in bytes, above which clients are treated likewise.
  std::uint64_t max_memory_bytes = 0;
};

}  // namespace shardbus
