#include "core/release/differences.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "core/release/view_fields.hpp"

namespace shardbus::release {
namespace {

using Part = Difference::Part;
using Outcome = Difference::Effect;
using Members = std::vector<const Shape*>;

bool is_any(const Shape* shape) {
  return shape->kind == Shape::Kind::any;
}
bool is_record(const Shape* shape) {
  return shape->kind == Shape::Kind::record;
}

// Not every language has every kind, so a type may be declared as its plain form in another.
bool share_their_form(Shape::Kind one, Shape::Kind other) {
  using enum Shape::Kind;
  const auto [plain, special] = std::minmax(one, other);
  return one == other || (plain == integer && special == duration) ||
         (plain == list && special == set) || (plain == text && has_form(special, Form::text));
}

// Whether all values of `narrow` are values of `wide`, which is of another kind.
bool contains(const Shape& wide, const Shape& narrow) {
  if (narrow.kind == Shape::Kind::integer) return wide.kind == Shape::Kind::real;
  return narrow.kind == Shape::Kind::enumeration &&
         std::ranges::all_of(narrow.values, [&wide](const std::string& value) {
           return has_form(wide.kind, form_of(value));
         });
}

// Compares the shapes of one part of two releases.
class ShapeComparison {
 public:
  // `stored`: both releases read the same stored data through these shapes.
  // `exact`: kinds that share a form still differ, because not every text is a UUID or a time.
  ShapeComparison(std::vector<Difference>& found, Part part, std::string method, Persistence stored,
                  bool exact = false)
      : found_(found), part_(part), method_(std::move(method)), stored_(stored), exact_(exact) {}

  void compare(const Shape& before, const Shape& after, const std::string& path, bool fixed) {
    const Members old = alternatives(before);
    const Members now = alternatives(after);
    if (std::ranges::any_of(old, is_any) || std::ranges::any_of(now, is_any)) {
      if (std::ranges::any_of(old, is_any) == std::ranges::any_of(now, is_any)) return;
      // A description cannot tell the two apart, and either changes what queries give.
      if (part_ == Part::view && path.empty() && is_any(&after))
        return note(loss(), false, "removes the view, or no longer declares its type");
      return note(Outcome::none, false, "declares " + subject(path) + " as " + to_text(after));
    }
    fixed = fixed && old.size() == 1 && now.size() == 1 && is_record(old[0]);
    // Stored members of a union may carry their names.
    const bool by_name = before.kind == Shape::Kind::one_of && after.kind == Shape::Kind::one_of &&
                         (part_ == Part::state || part_ == Part::events);
    Members added = now;
    Members removed;
    for (const Shape* const one : old) {
      const Shape* const partner = partner_of(*one, old, now, by_name);
      if (partner == nullptr) {
        removed.push_back(one);
        continue;
      }
      if (!contains(*partner, *one)) std::erase(added, partner);
      const bool labelled =
          is_record(one) && !one->name.empty() && std::ranges::count_if(now, is_record) > 1;
      if (share_their_form(one->kind, partner->kind))
        compare_alike(*one, *partner, labelled ? extended(path, one->name) : path, fixed);
    }
    note_members(removed, added, path, " from " + to_text(before) + " to " + to_text(after));
  }

 private:
  static std::string extended(const std::string& path, const std::string& name) {
    return path.empty() ? name : path + "." + name;
  }

  static const Shape* partner_of(const Shape& one, const Members& old, const Members& now,
                                 bool by_name) {
    const bool only =
        std::ranges::count_if(old, is_record) == 1 && std::ranges::count_if(now, is_record) == 1;
    auto found = std::ranges::find_if(now, [&](const Shape* other) {
      const bool named = by_name && !one.name.empty() && !other->name.empty();
      return other->kind == one.kind && ((only && !named) || other->name == one.name);
    });
    if (found == now.end() && !is_record(&one)) {
      found = std::ranges::find_if(now, [&](const Shape* other) {
        return share_their_form(one.kind, other->kind) || contains(*other, one);
      });
    }
    return found == now.end() ? nullptr : *found;
  }

  void note_members(const Members& removed, const Members& added, const std::string& path,
                    const std::string& change) {
    if (part_ == Part::events && path.empty()) {
      const auto event = [](const Shape* one) {
        return " the event `" + (is_record(one) ? one->name : to_text(*one)) + "`";
      };
      for (const Shape* const one : removed) note(loss(), false, "removes" + event(one));
      for (const Shape* const one : added) note(gain(), true, "adds" + event(one));
    } else if (!removed.empty()) {
      note(loss(), !added.empty(), "changes " + subject(path) + change,
           Difference::Change::retyped);
    } else if (!added.empty()) {
      note(gain(), true, "widens " + subject(path) + change);
    }
  }

  void compare_alike(const Shape& before, const Shape& after, const std::string& path, bool fixed) {
    if (before.kind != after.kind) {
      note(exact_ ? loss() : Outcome::none, false,
           "declares " + subject(path) + " as " + to_text(after) + " instead of " + to_text(before),
           exact_ ? Difference::Change::retyped : Difference::Change::other);
    }
    if (is_record(&before)) return compare_fields(before, after, path, fixed);
    for (const std::string& value : before.values) {
      if (!std::ranges::binary_search(after.values, value))
        note(loss(), false, "removes the value " + scalar_text(value) + " from " + subject(path));
    }
    for (const std::string& value : after.values) {
      if (!std::ranges::binary_search(before.values, value))
        note(gain(), true, "adds the value " + scalar_text(value) + " to " + subject(path));
    }
    const std::size_t common = std::min(before.items.size(), after.items.size());
    for (std::size_t i = 0; i < common; ++i) {
      std::string step = before.kind == Shape::Kind::tuple ? std::to_string(i) : "";
      if (before.kind == Shape::Kind::map && i == 0) step = "key";
      compare(before.items[i], after.items[i],
              std::string(path).append("[").append(step).append("]"), false);
    }
    const std::string position = subject(path + "[" + std::to_string(common) + "]");
    if (before.items.size() > common) note(loss(), false, "removes " + position);
    if (after.items.size() > common) note(gain(), true, "adds " + position);
  }

  void compare_fields(const Shape& before, const Shape& after, const std::string& path,
                      bool fixed) {
    // Only a recursive type leads to the same pair again.
    constexpr std::size_t kPathBytesMax = 2048;
    if (!seen_.emplace(&before, &after).second || path.size() > kPathBytesMax) return;
    for (const Field& old : before.fields) {
      const std::string place = extended(path, old.name);
      const Field* const now = after.field(old.name);
      if (now == nullptr) {
        note(loss(), !old.optional, "removes " + subject(place));
        continue;
      }
      compare(old.shape, now->shape, place, fixed);
      if (old.optional && !now->optional) note(loss(), false, "requires " + subject(place));
      if (!old.optional && now->optional)
        note(Outcome::none, true, "gives " + subject(place) + " a default");
    }
    for (const Field& now : after.fields) {
      if (before.field(now.name) != nullptr) continue;
      const std::string text = "adds " + subject(extended(path, now.name));
      if (now.optional || part_ == Part::reply || part_ == Part::view) {
        note(fixed && stored_ != Persistence::none ? hiding() : gain(), true, text,
             Difference::Change::field);
      } else {
        note(loss(), true, text + " without a default", Difference::Change::field);
      }
    }
  }

  [[nodiscard]] std::string subject(const std::string& path) const {
    const std::string quoted = "`" + path + "`";
    switch (part_) {
      case Part::state:
        return path.empty() ? "the state" : "the state field " + quoted;
      case Part::events:
        return path.empty() ? "the events" : "the event field " + quoted;
      case Part::view:
        return path.empty() ? "the view" : "the view field " + quoted;
      case Part::parameters:
        return (path.empty() ? "the parameters" : "the parameter " + quoted) + " of " + method_;
      default:
        return (path.empty() ? "the reply" : "the reply field " + quoted) + " of " + method_;
    }
  }

  [[nodiscard]] Outcome loss() const {
    if (part_ == Part::state || part_ == Part::events)
      return stored_ == Persistence::none ? Outcome::none : Outcome::conflict;
    return Outcome::breaks_callers;
  }
  [[nodiscard]] Outcome gain() const {
    if (part_ == Part::state && stored_ == Persistence::events) return Outcome::replayed;
    const bool routes = part_ == Part::parameters || stored_ != Persistence::none;
    return routes ? Outcome::routed : Outcome::none;
  }
  [[nodiscard]] Outcome hiding() const {
    return stored_ == Persistence::events ? Outcome::replayed : Outcome::carried;
  }
  void note(Outcome effect, bool widens, std::string text,
            Difference::Change change = Difference::Change::other) {
    found_.push_back({part_, effect, widens, method_, std::move(text), change});
  }

  std::vector<Difference>& found_;
  Part part_;
  std::string method_;
  Persistence stored_;
  bool exact_;
  std::set<std::pair<const Shape*, const Shape*>> seen_;
};

std::string flags_text(const std::vector<std::string>& flags) {
  std::string text;
  for (const std::string& flag : flags) text += (text.empty() ? "" : ", ") + flag;
  return text.empty() ? "none" : text;
}

void compare_subscriptions(const Description& earlier, const Description& later,
                           std::vector<Difference>& found) {
  const auto note = [&found](const char* verb, const std::string& source) {
    found.push_back({.part = Part::method, .text = verb + (" the subscription to " + source)});
  };
  for (const auto& [source, spec] : earlier.subscriptions) {
    if (!later.subscriptions.contains(source)) note("removes", source);
  }
  for (const auto& [source, spec] : later.subscriptions) {
    const auto before = earlier.subscriptions.find(source);
    if (before == earlier.subscriptions.end()) {
      note("adds", source);
    } else if (before->second != spec) {
      note("changes", source);
    }
  }
}

void compare_methods(const Description& earlier, const Description& later,
                     std::vector<Difference>& found) {
  for (const auto& [name, before] : earlier.methods) {
    if (!later.has_method(name)) {
      found.push_back(
          {Part::method, Outcome::breaks_callers, false, name, "removes the method " + name});
    }
    const auto after = later.methods.find(name);
    if (after == later.methods.end()) continue;
    ShapeComparison(found, Part::parameters, name, Persistence::none)
        .compare(before.parameters, after->second.parameters, "", false);
    ShapeComparison(found, Part::reply, name, Persistence::none)
        .compare(before.reply, after->second.reply, "", false);
    if (before.flags == after->second.flags) continue;
    found.push_back({Part::method, Outcome::none, false, name,
                     "changes the flags of " + name + " from " + flags_text(before.flags) + " to " +
                         flags_text(after->second.flags)});
  }
  for (const auto& [name, method] : later.methods) {
    if (!earlier.has_method(name))
      found.push_back({Part::method, Outcome::routed, true, name, "adds the method " + name});
  }
}

}  // namespace

std::vector<Difference> state_differences(const Description& earlier, const Description& later) {
  std::vector<Difference> found;
  ShapeComparison(found, Part::state, "", Persistence::state)
      .compare(earlier.state, later.state, "", true);
  return found;
}

std::vector<Difference> differences(const Description& earlier, const Description& later) {
  std::vector<Difference> found;
  const bool same_data = earlier.version == later.version;
  if (!same_data) {
    const bool raises = later.version > earlier.version;
    const bool strands = raises && !later.upgrades && earlier.persistence != Persistence::none &&
                         later.persistence != Persistence::none;
    const Outcome effect = raises ? Outcome::routed : Outcome::none;
    found.push_back({Part::type, strands ? Outcome::conflict : effect, false, "",
                     (raises ? "raises" : "lowers") + std::string(" the version from ") +
                         std::to_string(earlier.version) + " to " + std::to_string(later.version) +
                         (strands ? " without an upgrade" : "")});
  }
  if (earlier.persistence != later.persistence)
    found.push_back({Part::type, Outcome::none, false, "", "changes the persistence"});
  if (earlier.persistence == Persistence::events && later.persistence == Persistence::state &&
      later.defined && !is_any(&earlier.events) && is_any(&later.events)) {
    found.push_back({Part::events, Outcome::conflict, false, "", "cannot apply the stored events",
                     Difference::Change::unapplied});
  }
  const bool shares = same_data && earlier.persistence != Persistence::none;
  const Persistence stored = shares ? later.persistence : Persistence::none;
  if (earlier.persistence == Persistence::none && later.persistence == Persistence::none) {
    // Each node orders such releases by itself, so it cannot tell a removal from a rollback.
    for (Difference& one : state_differences(earlier, later)) {
      if (one.effect == Outcome::conflict) one.effect = Outcome::none;
      found.push_back(std::move(one));
    }
  } else {
    ShapeComparison(found, Part::state, "", stored, later.defined)
        .compare(earlier.state, later.state, "", true);
  }
  ShapeComparison(found, Part::events, "", stored, later.defined)
      .compare(earlier.events, later.events, "", false);
  ShapeComparison(found, Part::view, "", Persistence::none)
      .compare(earlier.view, later.view, "", false);
  for (const IndexFields& fields : earlier.indexes) {
    if (!later.indexes.contains(fields))
      found.push_back({.part = Part::view, .text = "removes the index " + index_text(fields)});
  }
  for (const IndexFields& fields : later.indexes) {
    if (!earlier.indexes.contains(fields))
      found.push_back({.part = Part::view, .text = "adds the index " + index_text(fields)});
  }
  compare_subscriptions(earlier, later, found);
  compare_methods(earlier, later, found);
  return found;
}

std::string first_conflict(const std::vector<Difference>& all) {
  const auto found = std::ranges::find(all, Outcome::conflict, &Difference::effect);
  return found == all.end() ? "" : found->text;
}

std::string_view name_of(Difference::Effect effect) {
  static constexpr std::array<std::string_view, 6> kNames{"none",   "carried",        "replayed",
                                                          "routed", "breaks_callers", "conflict"};
  return kNames.at(static_cast<std::size_t>(effect));
}

}  // namespace shardbus::release
