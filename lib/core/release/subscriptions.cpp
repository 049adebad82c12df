#include "core/release/subscriptions.hpp"

namespace shardbus::release {
namespace {

bool read_spec_key(wire::Cursor& in, std::string_view key, SubscriptionSpec& out) {
  if (in.take_nil()) return true;
  if (key == "method" || key == "on_notice") {
    (key == "method" ? out.method : out.on_notice) = in.text(wire::kMethodBytesMax);
  } else if (key == "after") {
    const auto& names = SubscriptionSpec::kAfterNames;
    const auto* const found = std::ranges::find(names, in.text(in.remaining()));
    out.after = static_cast<SubscriptionSpec::After>(found - names.begin());
  } else if (key == "to") {
    out.to = in.bytes(in.remaining());
  } else if (key == "buckets") {
    out.buckets = in.narrow<std::uint32_t>();
  } else {
    return false;
  }
  return true;
}

std::string handler_mistake(const Description& description, const std::string& name) {
  if (name.empty() || name.starts_with('$') || !description.has_method(name))
    return "the type has no method `" + name + "`; name one of its own";
  const auto found = description.methods.find(name);
  if (found == description.methods.end() || found->second.flags.empty()) return {};
  return "the method `" + name + "` is " + found->second.flags.back() + "; make it an ordinary one";
}

std::string spec_mistake(const Description& description, const SubscriptionSpec& spec) {
  if (description.persistence == Persistence::none)
    return "only a durable type can keep its position; give it a persistence";
  if (spec.after > SubscriptionSpec::After::now) return "`after` must be 0, `oldest` or `now`";
  if (spec.to && spec.buckets > 0) return "give either `to` or `buckets`, but not both";
  if (spec.to && (spec.to->empty() || spec.to->size() > wire::kEntityIdBytesMax))
    return "`to` has " + std::to_string(spec.to->size()) + " bytes; give an id of 1 to 256";
  if (spec.buckets > SubscriptionSpec::kBucketsMax)
    return "`buckets` is " + std::to_string(spec.buckets) + "; use at most 65536";
  if (std::string why = handler_mistake(description, spec.method); !why.empty()) return why;
  if (spec.on_notice == spec.method) return "`on_notice` needs a method of its own";
  return spec.on_notice.empty() ? "" : handler_mistake(description, spec.on_notice);
}

}  // namespace

void read_subscriptions(wire::Cursor& in, Description& out) {
  for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
    const auto [entry, is_new] = out.subscriptions.try_emplace(std::string(in.text(1024)));
    if (!is_new) return in.fail();
    SubscriptionSpec& spec = entry->second;
    wire::read_map(in, [&](std::string_view key) { return read_spec_key(in, key, spec); });
  }
}

void write_subscriptions(wire::Writer& out, const Description& description) {
  out.map(description.subscriptions.size());
  for (const auto& [source, spec] : description.subscriptions) {
    out.str(source);
    out.map(5);
    out.str("method");
    out.str(spec.method);
    out.str("after");
    out.str(spec.after_name());
    out.str("to");
    spec.to ? out.bin(*spec.to) : out.nil();
    out.str("buckets");
    out.uint(spec.buckets);
    out.str("on_notice");
    out.str(spec.on_notice);
  }
}

Status check_subscriptions(const Description& description) {
  for (const auto& [source, spec] : description.subscriptions) {
    const bool is_type =
        !source.empty() && !source.starts_with('$') && source.size() <= wire::kTypeBytesMax;
    std::string why = is_type ? spec_mistake(description, spec)
                              : "that is no name of a type; give one that stores events";
    if (!why.empty())
      return {Errc::invalid_argument, why.insert(0, "it cannot subscribe to `" + source + "`: ")};
  }
  return {};
}

}  // namespace shardbus::release
