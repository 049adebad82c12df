// The description of a release, and how an EntityType carries it. See lib/wire/RELEASES.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/export.hpp"

namespace shardbus {

class Context;
class Entity;
struct EntityType;

// The JSON `{"<type>": description, ...}`, for `shardbusctl releases check FILE`. It needs no node,
// and constructs no entity. Threads: any, once `main` has begun.
SHARDBUS_EXPORT std::string describe_as_json(const std::vector<EntityType>& types);

namespace detail {

struct Outline;
// A function, so that a type can contain itself. Null stands for any value.
using OutlineOf = void (*)(Outline&);

struct MethodOutline {
  OutlineOf message = nullptr;
  OutlineOf reply = nullptr;
};

// An overload of `apply`, whose events carry `name` under `$type`.
struct EventOutline {
  std::string_view name;
  OutlineOf event = nullptr;
};

// Its texts belong to a constant definition.
struct DeclaredSubscription {
  std::string_view source{}, method{};
  std::string_view after = "0";
  std::optional<std::string_view> to{};
  std::uint32_t buckets = 0;
  std::string_view on_notice{};
};

// What the compiler knows about an entity class.
struct TypeOutline {
  OutlineOf state = nullptr;
  OutlineOf event = nullptr;
  OutlineOf view = nullptr;
  const std::vector<EventOutline>* further_events = nullptr;  // complete once `main` has begun
  std::vector<MethodOutline> methods{};                       // as DescribedFactory::methods
  bool state_is_member = false;  // so the entity's constructor gives the fields their defaults
  bool defined = false;
  std::vector<std::vector<std::string>> indexes{};
  std::vector<DeclaredSubscription> subscriptions{};
};

// It is stored in EntityType::create, because programs that were linked with an earlier release
// depend on the layout of that struct. Threads: as for `create`.
struct SHARDBUS_EXPORT DescribedFactory {
  std::unique_ptr<Entity> operator()(const Context& context) const;

  std::function<std::unique_ptr<Entity>(const Context&)> create;
  std::vector<std::string> methods;  // all that the type has
  std::string description;           // packed; if it is empty, Node::host derives it from `outline`
  TypeOutline outline{};
};

}  // namespace detail
}  // namespace shardbus
