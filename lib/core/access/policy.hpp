// Who may do what: the contents of an access file.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace shardbus::access {

// Stands for every type, or every method.
inline constexpr std::string_view kAny = "*";
inline constexpr std::string_view kNodeType = "$node";
// In place of a client's name, for a node key.
inline constexpr std::string_view kNodeName = "(node)";

using Names = std::set<std::string, std::less<>>;

struct Rights {
  // A tell or an ask, also to a reserved type.
  [[nodiscard]] bool may_send(std::string_view type, std::string_view method) const;
  [[nodiscard]] bool may_host(std::string_view type) const;
  // Whether it may list the views and the stored ids of a type.
  [[nodiscard]] bool may_query(std::string_view type) const;
  // Whether it may read the events of a type, which reveal more than its methods do.
  [[nodiscard]] bool may_follow(std::string_view type) const;

  std::string name{};
  std::map<std::string, Names, std::less<>> call{};  // methods by type
  Names host{};
  bool monitor = false;
  bool admin = false;
  std::optional<std::uint32_t> rate{};  // messages per second; 0: no limit; unset: the node's
  Names query{};
  Names follow{};
};

struct Policy {
  // Null: the key is not admitted. A node key has every right.
  [[nodiscard]] std::shared_ptr<const Rights> find(std::string_view key) const;

  std::vector<std::string> node_keys{};
  std::map<std::string, std::shared_ptr<const Rights>, std::less<>> clients{};  // by public key
  // Clients of the HTTP gateway, by the SHA-256 of their token in lower-case hexadecimal.
  std::map<std::string, std::shared_ptr<const Rights>, std::less<>> tokens{};
};

// "may not ...; REMEDY", for a message that `may_send` refuses.
[[nodiscard]] std::string why_denied(std::string_view type, std::string_view method);
// Whether a method of `$node` goes to the audit log.
[[nodiscard]] bool is_audited(std::string_view method);

}  // namespace shardbus::access
