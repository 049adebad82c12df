#include "runtime/views/view_index.hpp"

#include <algorithm>

#include "base/hash.hpp"
#include "core/release/view_fields.hpp"
#include "runtime/views/view_json.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kIndexKeyFormat = 1;

// A damaged view is indexed as one without fields. It fails only the queries that reach it.
std::string packed_or_empty(std::string_view json) {
  Result<std::string> packed = view_from_json(json);
  return packed ? std::move(*packed) : "";
}

// Takes `"name":value` from the rest of a JSON object, which begins with its brace or a comma.
std::string_view take_member(std::string_view& rest) {
  std::size_t end = 1;
  for (int depth = 0; end + 1 < rest.size() && (depth > 0 || rest[end] != ','); ++end) {
    if (rest[end] == '{' || rest[end] == '[') ++depth;
    if (rest[end] == '}' || rest[end] == ']') --depth;
    if (rest[end] != '"') continue;
    for (++end; end < rest.size() && rest[end] != '"'; ++end) end += rest[end] == '\\' ? 1U : 0U;
  }
  const std::string_view member = rest.substr(1, end - 1);
  rest.remove_prefix(std::min(end, rest.size()));
  return member;
}

KeyChange change_between(std::string_view former, std::string_view key, std::size_t fields) {
  const auto differs = std::ranges::mismatch(key, former).in1;
  if (differs == key.end()) return KeyChange::none;
  const auto same_fields = static_cast<std::size_t>(std::count(key.begin(), differs, '\0'));
  return same_fields + 1 < fields ? KeyChange::regrouped : KeyChange::reordered;
}

}  // namespace

// Seven bits go into each byte, and a zero ends them. Escaping zeros could double the length.
void ViewIndex::append_part(std::string& key, std::string_view part) {
  unsigned bits = 0, count = 0;
  for (const char byte : part) {
    bits = bits << 8U | static_cast<unsigned char>(byte);
    for (count += 8; count >= 7; count -= 7) key += static_cast<char>(0x80U | bits >> (count - 7));
  }
  if (count > 0) key += static_cast<char>(0x80U | bits << (7 - count));
  key += '\0';
}

std::string ViewIndex::key_of(std::string_view entity, std::string_view view) const {
  std::string key;
  for (const Field& field : fields)
    append_part(key, FieldValue(field_of(view, field.name), field.reading).sort_key(true));
  key += entity;
  return key;
}

release::IndexFields ViewIndex::names() const {
  release::IndexFields all;
  for (const Field& field : fields) all.push_back(field.name);
  return all;
}

ViewIndexes::ViewIndexes(const std::string& cluster, const std::string& type,
                         const release::History& history) {
  const DeclaredView declared(history);
  for (auto at = history.releases().rbegin(); at != history.releases().rend(); ++at) {
    const release::Release& one = *at;
    if (one.retired) continue;
    for (const release::IndexFields& names : one.description->indexes) {
      std::string identity;
      wire::Writer out(identity);
      out.uint(kIndexKeyFormat);
      out.str(cluster);
      out.str(type);
      ViewIndex index;
      for (const std::string& name : names) {
        const Result<FieldType> field = declared.field(name);
        const TextReading reading = field ? field->reading() : TextReading();
        index.fields.push_back({name, reading});
        out.str(name);
        for (const bool flag : {reading.declared, reading.as_number, reading.as_time})
          out.boolean(flag);
      }
      index.id = fnv1a64(identity) >> 1U;
      if (all_.size() < kMax && std::ranges::count(all_, index.id, &ViewIndex::id) == 0)
        all_.push_back(std::move(index));
    }
  }
}

std::vector<WantedIndex> ViewIndexes::wanted() const {
  std::vector<WantedIndex> all;
  all.reserve(all_.size());
  for (const ViewIndex& index : all_) {
    all.push_back({index.id, release::index_text(index.names()),
                   [index](std::string_view entity, std::string_view json) {
                     return index.key_of(entity, packed_or_empty(json));
                   }});
  }
  return all;
}

bool ViewIndexes::may_be_indexed(std::string_view member) const {
  if (!member.starts_with('"')) return true;
  const std::string_view name = member.substr(1, member.find_first_of("\"\\", 1) - 1);
  return std::ranges::any_of(all_, [name](const ViewIndex& index) {
    return std::ranges::any_of(index.fields,
                               [name](const auto& field) { return field.name.starts_with(name); });
  });
}

// Most writes change no indexed field, and this shows it without decoding either view.
bool ViewIndexes::may_differ(std::string_view former, std::string_view view) const {
  while (former.size() > 1 && view.size() > 1) {
    const std::string_view before = take_member(former), after = take_member(view);
    if (before != after && (may_be_indexed(before) || may_be_indexed(after))) return true;
  }
  return former != view;
}

void ViewIndexes::add_keys(std::string& view, std::string_view entity, std::string_view former,
                           const std::optional<std::string>& pending) const {
  const std::size_t size = view.size();
  const bool differs = may_differ(former, view);
  const std::string before = differs && !former.empty() ? packed_or_empty(former) : "";
  std::string after;
  for (const ViewIndex& index : all_) {
    IndexKey entry{index.id, former.empty() ? KeyChange::created : KeyChange::none};
    if (pending)
      entry = KeyedView(*pending).find(index.id).value_or(IndexKey{index.id, KeyChange::reordered});
    std::string key;
    if (differs || (entry.change != KeyChange::none && entry.key.empty())) {
      if (after.empty()) after = packed_or_empty({view.data(), size});
      key = index.key_of(entity, after);
      if (differs && !former.empty()) {
        entry.change = std::max(
            entry.change, change_between(index.key_of(entity, before), key, index.fields.size()));
      }
      if (entry.change != KeyChange::none) entry.key = key;
    }
    KeyedView::append(view, entry);
  }
}

}  // namespace shardbus::runtime
