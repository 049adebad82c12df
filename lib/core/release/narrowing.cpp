#include "core/release/narrowing.hpp"

#include <algorithm>
#include <array>

#include "core/release/choice.hpp"
#include "shardbus/values/patch_format.hpp"
#include "wire/patch.hpp"
#include "wire/value_hash.hpp"

namespace shardbus::release {
namespace {

bool is_signed(const Entry& first) {
  const auto head = static_cast<unsigned char>(first.key[0]);
  return head == 0xdb || (head == 0xda && first.name.size() < 256);
}

void write_signed_key(std::string_view name, std::string& out) {
  std::array<char, 4> size{};
  out.push_back('\xdb');
  out.append(size.data(), wire::store_big_endian(size.data(), name.size(), 4)).append(name);
}

bool is_default(std::string_view value, const Field& field) {
  // A float may be written in either width, and a whole one as an integer.
  const auto is_zero = [](std::string_view number) {
    return form_of(number) == Form::real
               ? number.find_first_not_of('\0', 1) == std::string_view::npos
               : shortest(number) == std::string_view("\0", 1);
  };
  const std::string& usual = field.default_value;
  return !usual.empty() && (wire::hash_value(value, 0) == wire::hash_value(usual, 0) ||
                            (is_zero(value) && is_zero(usual)));
}

class Narrower {
 public:
  explicit Narrower(ExtraFields extra) : extra_(extra) {}

  // `hidden`: null where a field cannot be put back.
  void walk(std::string_view value, const Shape& own, const Shape& other, HiddenFields* hidden,
            std::string& out) {
    constexpr std::size_t kWalkDepthMax = 256;
    const Choice ours(own);
    const Choice theirs(other);
    if (ours.takes_any() || theirs.takes_any() || path_.size() > kWalkDepthMax || !lack_.empty())
      return (void)out.append(value);
    if (form_of(value) == Form::map) return walk_map(value, ours, theirs, hidden, out);
    const Shape* const mine = ours.of(value);
    const Shape* const yours = theirs.of(value);
    if (yours != nullptr && mine == nullptr) note_lack("the value " + scalar_text(value), " in ");
    if (yours == nullptr || mine == nullptr || form_of(value) != Form::array)
      return (void)out.append(value);
    walk_array(value, *mine, *yours, out);
  }

  [[nodiscard]] const std::string& lack() const { return lack_; }

 private:
  void walk_inner(std::string_view step, std::string_view value, const Shape& own,
                  const Shape& other, HiddenFields* hidden, std::string& out) {
    path_.push_back(step);
    walk(value, own, other, hidden, out);
    path_.pop_back();
  }

  void walk_array(std::string_view value, const Shape& own, const Shape& other, std::string& out) {
    wire::Cursor in(value);
    const std::uint32_t size = in.array();
    write_head_like(value, size, out);
    for (std::uint32_t i = 0; i < size; ++i) {
      const std::string_view next = wire::take_value(in);
      if (item_shape(own, i) != nullptr && item_shape(other, i) != nullptr) {
        walk_inner("[]", next, *item_shape(own, i), *item_shape(other, i), nullptr, out);
        continue;
      }
      if (item_shape(other, i) != nullptr) note_lack("item " + std::to_string(i), " of ");
      out.append(next);
    }
  }

  void walk_map(std::string_view value, const Choice& ours, const Choice& theirs,
                HiddenFields* hidden, std::string& out) {
    const std::vector<Entry> entries = entries_of(value);
    const Shape* own = ours.of(entries);
    const Shape* other = theirs.of(entries);
    if (other == nullptr) other = theirs.only_record();
    if (own == nullptr && theirs.only_record() != nullptr) own = ours.only_record();
    if (other != nullptr && own == nullptr)
      note_lack(other->name.empty() ? "a map" : "`" + other->name + "`", " in ");
    if (other == nullptr || own == nullptr || own->kind != other->kind)
      return (void)out.append(value);
    if (own->kind == Shape::Kind::record) {
      const bool fixed = ours.is_single() && theirs.is_single();
      return walk_record(value, entries, *own, *other, fixed ? hidden : nullptr, out);
    }
    write_head_like(value, entries.size(), out);
    for (const Entry& entry : entries) {
      walk_inner("[key]", entry.key, own->items[0], other->items[0], nullptr, out);
      walk_inner("[]", entry.value, own->items[1], other->items[1], nullptr, out);
    }
  }

  void walk_record(std::string_view value, const std::vector<Entry>& entries, const Shape& own,
                   const Shape& other, HiddenFields* hidden, std::string& out) {
    std::string kept;
    std::size_t size = 0;
    for (const Entry& entry : entries) {
      const Field* const mine = own.field(entry.name);
      const Field* const yours = other.field(entry.name);
      const bool stray = extra_ == ExtraFields::hide_any && hidden != nullptr &&
                         !entry.name.empty() && !entry.name.starts_with('$');
      if (mine == nullptr && (yours != nullptr || stray)) {
        // Even a dropped one has to stay first, or the host's patches would miss the next key.
        if (&entry == entries.data() && is_signed(entry) && extra_ != ExtraFields::refuse &&
            hidden != nullptr && hidden->own.empty()) {
          hidden->signed_key = entry.key;
          hidden->own.emplace_back(entry.name, entry.value);
        } else {
          leave_out(entry, yours, hidden);
        }
        continue;
      }
      const bool inherits = size++ == 0 && is_signed(entries[0]) && !is_signed(entry) &&
                            form_of(entry.key) == Form::text;
      inherits ? write_signed_key(entry.name, kept) : (void)kept.append(entry.key);
      if (mine == nullptr || yours == nullptr) {
        kept.append(entry.value);
        continue;
      }
      HiddenFields inner;
      walk_inner(entry.name, entry.value, mine->shape, yours->shape,
                 hidden == nullptr ? nullptr : &inner, kept);
      if (!inner.empty()) hidden->inner.emplace_back(std::move(inner)).name = entry.name;
    }
    write_head_like(value, size, out);
    out.append(kept);
    for (const Field& needed : own.fields) {
      const Field* const yours = other.field(needed.name);
      if (!needed.optional && (yours == nullptr || yours->optional) &&
          std::ranges::count(entries, needed.name, &Entry::name) == 0)
        note_lack("a default for", " ", needed.name);
    }
  }

  void leave_out(const Entry& entry, const Field* field, HiddenFields* hidden) {
    if ((extra_ == ExtraFields::hide || extra_ == ExtraFields::hide_any) && hidden != nullptr) {
      hidden->own.emplace_back(entry.name, entry.value);
    } else if (extra_ != ExtraFields::drop && !is_default(entry.value, *field)) {
      note_lack("the field", " ", entry.name);
    }
  }

  void note_lack(const std::string& what, const char* link, std::string_view last = {}) {
    if (!lack_.empty()) return;
    std::string place;
    const auto add = [&place](std::string_view step) {
      place.append(place.empty() || step.empty() || step[0] == '[' ? "" : ".").append(step);
    };
    std::ranges::for_each(path_, add);
    add(last);
    lack_ = place.empty() ? what : what + link + "`" + place + "`";
  }

  ExtraFields extra_;
  std::vector<std::string_view> path_;
  std::string lack_;
};

HiddenFields shown_before(std::string_view view, std::string_view former,
                          const HiddenFields& hidden) {
  HiddenFields shown;
  if (form_of(view) != Form::map || form_of(former) != Form::map) return shown;
  const std::vector<Entry> entries = entries_of(view);
  for (const Entry& old : entries_of(former)) {
    const auto is_named = [&old](const auto& field) { return field.first == old.name; };
    const auto now = std::ranges::find(entries, old.name, &Entry::name);
    if (now == entries.end()) {
      if (std::ranges::any_of(hidden.own, is_named)) shown.own.emplace_back(old.name, old.value);
    } else if (auto inner = std::ranges::find(hidden.inner, old.name, &HiddenFields::name);
               inner != hidden.inner.end()) {
      shown.inner.emplace_back(shown_before(now->value, old.value, *inner)).name = old.name;
    }
  }
  return shown;
}

}  // namespace

bool has_undeclared_fields(std::string_view value, const Shape& own) {
  const Choice choice(own);
  const Shape* const record = choice.is_single() ? choice.only_record() : nullptr;
  if (record == nullptr || value.empty() || form_of(value) != Form::map) return false;
  return std::ranges::any_of(entries_of(value), [record](const Entry& entry) {
    const Field* const field = record->field(entry.name);
    // A record that contains itself directly has no finite value, and is not followed.
    return field == nullptr
               ? !entry.name.empty() && !entry.name.starts_with('$')
               : field->shape.target == nullptr && has_undeclared_fields(entry.value, field->shape);
  });
}

Narrowed narrow(std::string_view value, const Shape& own, const Shape& other, ExtraFields extra,
                HiddenFields* hidden) {
  if (!is_one_value(value)) return {std::string(value)};
  Narrower narrower(extra);
  HiddenFields unwanted;
  std::string out;
  narrower.walk(value, own, other, hidden == nullptr ? &unwanted : hidden, out);
  if (!narrower.lack().empty()) return {{}, narrower.lack()};
  return {std::move(out)};
}

std::string restore(std::string_view state, const HiddenFields& hidden) {
  if (form_of(state) != Form::map || !is_one_value(state)) return std::string(state);
  std::vector<std::pair<std::string_view, std::string>> fields;  // by packed key
  std::vector<std::string_view> names;
  const bool leads = !hidden.signed_key.empty();
  if (leads) {  // a patch finds the other fields by the bytes that their keys had before
    fields.emplace_back(hidden.signed_key, "");
    names.push_back(hidden.own.front().first);
  }
  for (const Entry& entry : entries_of(state)) {
    fields.emplace_back(leads && fields.size() == 1 && is_signed(entry) ? "" : entry.key,
                        entry.value);
    names.push_back(entry.name);
  }
  const auto value_of = [&](std::string_view name) -> std::string& {
    const auto at = static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
    if (at == names.size()) {
      names.push_back(name);
      fields.emplace_back();
    }
    return fields[at].second;
  };
  for (const HiddenFields& inner : hidden.inner) {
    std::string& value = value_of(inner.name);
    value = restore(value.empty() ? "\x80" : std::string_view(value), inner);
  }
  for (const auto& [name, kept] : hidden.own) value_of(name) = kept;
  std::string out;
  wire::Writer to(out);
  write_head_like(state, fields.size(), out);
  for (std::size_t i = 0; i < fields.size(); ++i) {
    fields[i].first.empty() ? to.str(names[i]) : to.raw(fields[i].first);
    to.raw(fields[i].second);
  }
  return out;
}

std::string restore_in_view(std::string_view view, std::string_view former,
                            const HiddenFields& hidden) {
  if (!is_one_value(view)) return std::string(view);
  return restore(view, shown_before(view, former, hidden));
}

std::string restore_in_patch(std::string_view patch, const HiddenFields& hidden) {
  wire::Cursor in(patch.substr(std::min(patch.size(), detail::kPatchMarker.size())));
  in.skip(2);  // the version and the number of edits
  if (!in.ok()) return std::string(patch);
  return std::string(patch.data(), in.at()) + restore({in.at(), in.remaining()}, hidden);
}

}  // namespace shardbus::release
