#include "shardbus/typed/event_kinds.hpp"

#include "api/values/tree.hpp"

namespace shardbus::detail {
namespace {

[[noreturn]] void refuse_event(std::string_view type, const std::string& problem) {
  throw ResultError({Errc::invalid_argument, "the event " + std::string(type) + " " + problem});
}

// Such a StoredEvent may stand for several kinds, and tell them apart by a `$type` of its own.
bool decodes_any_map(const Shape& shape) {
  return shape.kind == Shape::Kind::opaque || shape.kind == Shape::Kind::map ||
         field_of(shape, kTypeKey) != nullptr;
}

// False if the variant has no alternative of that type.
bool label_alternative(const Shape& variant, std::string_view type, std::string& event) {
  for (std::size_t i = 0; i < variant.parts.size(); ++i) {
    const Shape& alternative = variant.parts[i]();
    if (alternative.type != type) continue;
    if (!alternative.name.empty()) event = with_type_name(alternative.name, event);
    const StoredScope scope;
    check_alternative(variant, i, event);
    return true;
  }
  return false;
}

}  // namespace

EventKinds::EventKinds(EventKind declared) : declared_(declared) {}

bool EventKinds::add(EventKind overload) {
  overloads_.push_back(overload);
  return true;
}

const EventKind* EventKinds::overload_named(std::string_view name) const {
  const EventKind* found = nullptr;
  for (const EventKind& kind : overloads_) {
    if (kind.name != name || name.empty()) continue;
    const Shape& declared = declared_.shape();
    const bool taken =
        declared.name == name ||
        std::ranges::any_of(declared.parts, [&](ShapeOf part) { return part().name == name; });
    if (found != nullptr || taken)
      refuse_event(kind.type, "shares its name with another kind; give the newer one a kTypeName");
    found = &kind;
  }
  return found;
}

void EventKinds::label(EmittedType type, std::string& event, bool strict) const {
  const Shape& declared = declared_.shape();
  if (type.name == declared_.type) {
    if (overloads_.empty() || declared.kind != Shape::Kind::record) return;
    const bool namesake = std::ranges::count(overloads_, declared.name, &EventKind::name) > 0;
    if (!declared.name.empty() && !namesake && !decodes_any_map(declared))
      event = with_type_name(declared.name, event);
    return;
  }
  if (declared.kind == Shape::Kind::variant && label_alternative(declared, type.name, event))
    return;
  const bool open = decodes_any_map(declared) && !declared_.is_enum;
  const auto kind = std::ranges::find(overloads_, type.name, &EventKind::type);
  if (kind == overloads_.end()) {
    const bool closed = declared.kind == Shape::Kind::variant || declared_.is_enum ||
                        declared.kind == Shape::Kind::record || !declared.name.empty();
    if (type.is_own && closed && (strict || !open) && type.packed_as != declared_.type)
      refuse_event(type.name, "is unknown to this entity; add a public `apply` for it");
  } else if (overload_named(kind->name) == nullptr) {
    refuse_event(
        type.name,
        "has no name to be stored under; use a struct, with a kTypeName if it is a template");
  } else if (!decodes_any_map(declared)) {
    event = with_type_name(kind->name, event);
  } else if (type_name_of(StoredData(event, Fit::stored).tree()).empty()) {
    event = wrap_value(kind->name, event);
  }
}

void EventKinds::apply(void* entity, StoredData& event) const {
  const bool labelled = !overloads_.empty() && (!decodes_any_map(declared_.shape()) ||
                                                wrapped_value(event.tree()) != nullptr);
  const EventKind* const kind = labelled ? overload_named(type_name_of(event.tree())) : nullptr;
  if (kind == nullptr) return declared_.apply(entity, event);
  event.drop_type_name();
  kind->apply(entity, event);
}

Status EventKinds::check_members() const {
  Status complete = check_complete(declared_.shape(), Completeness::listed);
  for (const EventKind& kind : overloads_) {
    if (complete && kind.shape != nullptr)
      complete = check_complete(kind.shape(), Completeness::listed);
  }
  return complete;
}

}  // namespace shardbus::detail
