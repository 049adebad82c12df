#include "api/describe/type_description.hpp"

#include <array>
#include <map>

#include "api/describe/shape_writer.hpp"

namespace shardbus::detail {
namespace {

// Of two handlers with one name, the first runs.
std::map<std::string_view, MethodOutline> methods_by_name(const EntityType& type,
                                                          const DescribedFactory& factory) {
  std::map<std::string_view, MethodOutline> methods;
  const std::vector<MethodOutline>& outlines = factory.outline.methods;
  for (std::size_t i = 0; i < factory.methods.size(); ++i)
    methods.emplace(factory.methods[i], i < outlines.size() ? outlines[i] : MethodOutline());
  for (const MethodOptions& method : type.methods) methods.emplace(method.name, MethodOutline());
  return methods;
}

void write_flags(wire::Writer& out, const EntityType& type, std::string_view name) {
  std::vector<std::string_view> flags;
  const auto method = std::ranges::find(type.methods, name, &MethodOptions::name);
  if (method != type.methods.end()) {
    if (method->batch > 0) flags.emplace_back("batch");
    if (method->coalesce) flags.emplace_back("coalesce");
    if (method->access == MethodAccess::read_only) flags.emplace_back("read_only");
    if (method->access == MethodAccess::reentrant) flags.emplace_back("reentrant");
  }
  out.array(flags.size());
  for (const std::string_view flag : flags) out.str(flag);
}

void write_declared(wire::Writer& out, const std::vector<DeclaredSubscription>& subscriptions) {
  const auto entry = [&out](std::string_view key) -> wire::Writer& {
    out.str(key);
    return out;
  };
  entry("subscriptions").map(subscriptions.size());
  for (const DeclaredSubscription& one : subscriptions) {
    entry(one.source).map(one.to ? 5 : 4);
    entry("method").str(one.method);
    entry("after").str(one.after);
    if (one.to) entry("to").str(*one.to);
    entry("buckets").uint(one.buckets);
    entry("on_notice").str(one.on_notice);
  }
}

std::string_view persistence_text(Persistence persistence) {
  if (persistence == Persistence::none) return "none";
  return persistence == Persistence::state ? "state" : "events";
}

}  // namespace

std::string packed_description(const EntityType& type) {
  const DescribedFactory nothing;
  const auto* const target = type.create.target<DescribedFactory>();
  const DescribedFactory& factory = target != nullptr ? *target : nothing;
  const TypeOutline& outline = factory.outline;
  const TypeOptions& options = type.options;
  std::string packed;
  wire::Writer out(packed);
  ShapeWriter shapes(packed);
  const bool lacks_upgrade = outline.defined && options.durability.version > 1 && !options.upgrade;
  out.map((lacks_upgrade ? 9U : 8U) + (outline.indexes.empty() ? 0U : 1U) +
          (outline.subscriptions.empty() ? 0U : 1U));
  if (!outline.subscriptions.empty()) write_declared(out, outline.subscriptions);
  if (!outline.indexes.empty()) {
    out.str("indexes");
    out.raw(pack(outline.indexes));
  }
  if (lacks_upgrade) {
    out.str("upgrades");
    out.boolean(false);
  }
  out.str("version");
  out.uint(options.durability.version);
  out.str("persistence");
  out.str(persistence_text(options.persistence));
  out.str("defined");
  out.boolean(outline.defined);
  out.str("open");
  out.boolean(target == nullptr);
  out.str("state");
  shapes.value(type.saves ? outline.state : nullptr, !outline.state_is_member);
  out.str("events");
  if ((options.persistence == Persistence::events || outline.defined) &&
      outline.further_events != nullptr) {
    shapes.events(outline.event, *outline.further_events);
  } else {
    out.str("any");
  }
  // Listing fields constructs a value, which older programs never did for a view or a reply.
  out.str("view");
  shapes.value(options.view && outline.defined ? outline.view : nullptr);
  const std::map<std::string_view, MethodOutline> methods = methods_by_name(type, factory);
  out.str("methods");
  out.map(methods.size());
  for (const auto& [name, method] : methods) {
    out.str(name);
    out.map(3);
    out.str("parameters");
    shapes.parameters(method.message, outline.defined);
    out.str("reply");
    shapes.value(outline.defined ? method.reply : nullptr);
    out.str("flags");
    write_flags(out, type, name);
  }
  return packed;
}

EntityType with_description(EntityType type) {
  auto* const factory = type.create.target<DescribedFactory>();
  if (factory != nullptr && factory->description.empty())
    factory->description = packed_description(type);
  return type;
}

}  // namespace shardbus::detail
