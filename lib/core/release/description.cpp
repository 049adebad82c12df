#include "core/release/description.hpp"

#include <array>

#include "base/hash.hpp"
#include "core/release/subscriptions.hpp"
#include "core/release/view_fields.hpp"
#include "wire/fields.hpp"

namespace shardbus::release {
namespace {

constexpr std::array<std::string_view, 3> kPersistences{"none", "state", "events"};

void read_method(wire::Cursor& in, MethodDescription& out) {
  wire::read_map(in, [&](std::string_view key) {
    if (key == "parameters") {
      out.parameters = read_shape(in);
    } else if (key == "reply") {
      out.reply = read_shape(in);
    } else if (key == "flags") {
      wire::read_list(in, 16, out.flags, [&](std::string& flag) { flag = in.text(64); });
      std::ranges::sort(out.flags);
    } else {
      return false;
    }
    return true;
  });
}

bool read_key(wire::Cursor& in, std::string_view key, Description& out) {
  if (key == "version") {
    out.version = in.narrow<std::uint32_t>();
  } else if (key == "persistence") {
    const auto* const found = std::ranges::find(kPersistences, in.text(16));
    if (found == kPersistences.end()) in.fail();
    if (in.ok()) out.persistence = static_cast<Persistence>(found - kPersistences.begin());
  } else if (key == "defined" || key == "open") {
    (key == "open" ? out.open : out.defined) = in.boolean();
  } else if (key == "state" || key == "events") {
    (key == "state" ? out.state : out.events) = read_shape(in);
  } else if (key == "upgrades") {
    out.upgrades = in.boolean();
  } else if (key == "view") {
    out.view = read_shape(in);
  } else if (key == "indexes") {
    for (std::uint32_t left = in.array(); left > 0 && in.ok(); --left) {
      IndexFields fields;
      wire::read_list(in, 64, fields, [&](std::string& name) { name = in.text(1024); });
      out.indexes.insert(std::move(fields));
    }
  } else if (key == "subscriptions") {
    read_subscriptions(in, out);
  } else if (key == "methods") {
    for (std::uint32_t left = in.map(); left > 0 && in.ok(); --left) {
      const std::string name(in.text(wire::kMethodBytesMax));
      read_method(in, out.methods[name]);
    }
  } else {
    return false;
  }
  return true;
}

Status read_into(std::string_view packed, Description& out) {
  wire::Cursor in(packed);
  std::string last;
  wire::read_map(in, [&](std::string_view key) {
    last = wire::valid_utf8(key) ? key : "";
    return read_key(in, key, out);
  });
  if (in.ok() && in.remaining() == 0) return {};
  return {Errc::invalid_argument, "the description is malformed" +
                                      (last.empty() ? "" : " at the key `" + last + "`") +
                                      "; lib/wire/RELEASES.md has its form"};
}

std::string packed_form(const Description& description, bool named) {
  std::string packed;
  wire::Writer out(packed);
  const auto entry = [&out](std::string_view key) -> wire::Writer& {
    out.str(key);
    return out;
  };
  out.map((description.upgrades ? 8U : 9U) + (description.indexes.empty() ? 0U : 1U) +
          (description.subscriptions.empty() ? 0U : 1U));
  if (!description.subscriptions.empty()) write_subscriptions(entry("subscriptions"), description);
  if (!description.indexes.empty()) entry("indexes").array(description.indexes.size());
  for (const IndexFields& fields : description.indexes) {
    out.array(fields.size());
    for (const std::string& name : fields) out.str(name);
  }
  if (!description.upgrades) entry("upgrades").boolean(false);
  entry("version").uint(description.version);
  entry("persistence").str(kPersistences.at(static_cast<std::size_t>(description.persistence)));
  entry("defined").boolean(description.defined);
  entry("open").boolean(description.open);
  write_shape(entry("state"), description.state, named);
  write_shape(entry("events"), description.events, named);
  write_shape(entry("view"), description.view, named);
  entry("methods").map(description.methods.size());
  for (const auto& [name, method] : description.methods) {
    entry(name).map(3);
    write_shape(entry("parameters"), method.parameters, named);
    write_shape(entry("reply"), method.reply, named);
    entry("flags").array(method.flags.size());
    for (const std::string& flag : method.flags) out.str(flag);
  }
  return packed;
}

Result<DescriptionPtr> sealed(std::shared_ptr<Description> description) {
  bool linked = link(description->state) && link(description->events) && link(description->view);
  for (auto& [name, method] : description->methods)
    linked = linked && link(method.parameters) && link(method.reply);
  if (!linked)
    return Status(Errc::invalid_argument, "a `ref` in the description names no enclosing record");
  if (Status valid = check_indexes(*description); !valid) return valid;
  if (Status valid = check_subscriptions(*description); !valid) return valid;
  description->packed = packed_form(*description, true);
  if (description->packed.size() > Description::kBytesMax) {
    return Status(Errc::invalid_argument,
                  "the description has " + std::to_string(description->packed.size()) +
                      " bytes, and the limit is 65536; split the type, or declare less of it");
  }
  description->digest = std::max<std::uint64_t>(fnv1a64(packed_form(*description, false)) >> 16, 1);
  return DescriptionPtr(std::move(description));
}

std::vector<std::string> flags_of(const MethodOptions& method) {
  std::vector<std::string> flags;
  if (method.batch > 0) flags.emplace_back("batch");
  if (method.coalesce) flags.emplace_back("coalesce");
  if (method.access == MethodAccess::read_only) flags.emplace_back("read_only");
  if (method.access == MethodAccess::reentrant) flags.emplace_back("reentrant");
  return flags;
}

Result<DescriptionPtr> completed(const Behaviour& behaviour, std::string_view declared) {
  auto description = std::make_shared<Description>();
  if (!declared.empty()) {
    if (Status read = read_into(declared, *description); !read) return read;
  }
  if (!description->indexes.empty() && !behaviour.view)
    return Status(Errc::invalid_argument, "an index needs a view; turn on the option `view`");
  if (behaviour.version != 0) description->version = behaviour.version;
  description->persistence = behaviour.persistence;
  description->open = !behaviour.handlers;
  for (const std::string& name : behaviour.handlers.value_or(std::vector<std::string>{}))
    description->methods[name];
  for (auto& [name, method] : description->methods) method.flags.clear();
  for (const MethodOptions& method : behaviour.methods)
    description->methods[method.name].flags = flags_of(method);
  return sealed(std::move(description));
}

// Even if another part of it is malformed.
bool names_subscriptions(std::string_view declared) {
  wire::Cursor in(declared);
  bool found = false;
  wire::read_map(in, [&found](std::string_view key) {
    found = found || key == "subscriptions";
    return false;
  });
  return found;
}

}  // namespace

Result<DescriptionPtr> read_description(std::string_view packed) {
  auto description = std::make_shared<Description>();
  if (Status read = read_into(packed, *description); !read) return read;
  return sealed(std::move(description));
}

// A type that earlier releases accepted is not refused for a description that it never asked for.
Result<DescriptionPtr> description_of(const Behaviour& behaviour) {
  if (behaviour.version == 0 && behaviour.description.empty()) return DescriptionPtr();
  Result<DescriptionPtr> full = completed(behaviour, behaviour.description);
  Description partial;
  if (!full) (void)read_into(behaviour.description, partial);
  if (full || partial.defined || !partial.indexes.empty() ||
      names_subscriptions(behaviour.description))
    return full;
  const Result<DescriptionPtr> plain = completed(behaviour, {});
  return plain ? *plain : DescriptionPtr();
}

std::string digest_text(std::uint64_t digest) {
  std::string text(12, '0');
  for (std::size_t i = 0; i < text.size(); ++i)
    text[text.size() - 1 - i] = "0123456789abcdef"[(digest >> (4 * i)) & 0xf];
  return text;
}

std::string parameters_text(const Shape& parameters) {
  const std::vector<const Shape*> all = alternatives(parameters);
  const auto keywords = std::ranges::find_if(all, [&all](const Shape* one) {
    return one->kind == Shape::Kind::record && (one->name.empty() || all.size() == 1);
  });
  if (keywords == all.end()) return parameters.kind == Shape::Kind::nil ? "" : to_text(parameters);
  const std::string text = to_text(**keywords).substr((*keywords)->name.size());
  return text.substr(1, text.size() - 2);
}

}  // namespace shardbus::release
