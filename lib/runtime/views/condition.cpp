#include "runtime/views/condition.hpp"

#include <algorithm>
#include <array>

#include "core/release/choice.hpp"
#include "core/release/from_json.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::runtime {
namespace {

using release::Form;
using release::form_of;

[[noreturn]] void refuse_condition(std::string_view field, const std::string& why) {
  throw ResultError({Errc::invalid_argument, std::string(field) + " " + why});
}

// An unquoted integer or boolean in a URL has lost nothing of its spelling. A float has.
std::optional<std::string> spelling_of(std::string_view packed) {
  if (form_of(packed) == Form::text) return std::string(wire::Cursor(packed).bytes(packed.size()));
  if (form_of(packed) != Form::integer && form_of(packed) != Form::boolean) return std::nullopt;
  return release::scalar_text(packed);
}

std::string as_stored(std::string text, const FieldType& type) {
  if (type.has({FieldType::Kind::uuid}) && !type.has({FieldType::Kind::text})) {
    for (char& c : text) c = c >= 'A' && c <= 'F' ? static_cast<char>(c - 'A' + 'a') : c;
  }
  return text;
}

FieldValue text_operand(const std::string& text, const FieldType& type) {
  std::string packed;
  wire::Writer(packed).str(as_stored(text, type));
  return FieldValue(packed, type.reading());
}

FieldValue typed_operand(std::string_view field, std::string_view packed, const FieldType& type) {
  using Kind = FieldValue::Kind;
  FieldValue operand(packed, type.reading());
  if (operand.kind() == Kind::other) {
    refuse_condition(field,
                     "can be compared only with null, a boolean, a finite number, a time, "
                     "text or bytes");
  }
  if (!type.is_declared() || (operand.kind() != Kind::text && type.takes(operand.kind())))
    return operand;
  if (const auto text = spelling_of(packed); text && type.takes(Kind::text))
    return text_operand(*text, type);
  std::string remedy = "compare it with a value of that type";
  if (type.takes(Kind::text)) remedy = "put the value in quotes";
  if (type.has({FieldType::Kind::list, FieldType::Kind::set, FieldType::Kind::tuple}))
    remedy = "use `contains` to search it";
  if (type.has({FieldType::Kind::record, FieldType::Kind::map}))
    remedy = "name a field inside it, after a dot";
  refuse_condition(field, "is " + type.text() + ", so it cannot be compared with " +
                              release::scalar_text(packed) + "; " + remedy);
}

// For a test of equality, which a misspelt member of an enumeration would always fail.
FieldValue exact_operand(std::string_view field, std::string_view packed, const FieldType& type) {
  FieldValue operand = typed_operand(field, packed, type);
  const std::vector<std::string> choices = type.choices();
  const auto is_operand = [&](const std::string& choice) {
    return FieldValue(choice, type.reading()).satisfies(Comparison::equal, operand);
  };
  if (choices.empty() || operand.kind() == FieldValue::Kind::null ||
      std::ranges::any_of(choices, is_operand))
    return operand;
  refuse_condition(field, "is never " + release::scalar_text(packed) + "; it is " + type.text());
}

void read_choices(Condition& out, std::string_view list, const FieldType& type) {
  constexpr std::uint32_t kChoicesMax = 1000;
  wire::Cursor in(list);
  const std::uint32_t size = in.array(kChoicesMax);
  if (!in.ok()) refuse_condition(out.field, "in ... needs a list of at most 1000 values");
  for (std::uint32_t i = 0; i < size; ++i)
    out.identities.insert(exact_operand(out.field, in.raw(), type).identity());
}

void read_search(Condition& out, std::string_view operand, const FieldType& type) {
  using Kind = FieldType::Kind;
  const bool contains = out.comparison == Comparison::contains;
  const bool in_items =
      contains && (!type.is_declared() || type.has({Kind::list, Kind::set, Kind::tuple}));
  out.text = spelling_of(operand);
  if (in_items) {
    out.reading = type.items().reading();
    out.operand = exact_operand(out.field, operand, type.items());
    return;
  }
  if (!type.takes(FieldValue::Kind::text) && !type.takes(FieldValue::Kind::time) &&
      !(contains && type.has({Kind::map})))
    refuse_condition(out.field, "is " + type.text() + ", which has no text to search; use = or <");
  if (!out.text) refuse_condition(out.field, "can be searched only for text; put that in quotes");
  out.text = as_stored(*out.text, type.has({Kind::map}) ? type.keys() : type);
}

bool has_part(std::string_view value, const Condition& wanted) {
  if (form_of(value) == Form::array) {
    wire::Cursor in(value);
    for (std::uint32_t left = in.array(); left > 0 && in.ok(); --left) {
      if (FieldValue(in.raw(), wanted.reading).satisfies(Comparison::equal, wanted.operand))
        return true;
    }
    return false;
  }
  if (!wanted.text && form_of(value) == Form::text)
    refuse_condition(wanted.field,
                     "has text, which can be searched only for text; put that in quotes");
  if (!wanted.text) return false;
  if (form_of(value) == Form::map)
    return std::ranges::count(release::entries_of(value), *wanted.text, &release::Entry::name) > 0;
  return form_of(value) == Form::text &&
         wire::Cursor(value).bytes(value.size()).find(*wanted.text) != std::string_view::npos;
}

}  // namespace

Condition Condition::of(std::string_view field, std::string_view sign, std::string_view operand,
                        const FieldType& type) {
  constexpr std::array<std::string_view, 9> kSigns{"=",  "!=", "<",        "<=",         ">",
                                                   ">=", "in", "contains", "starts_with"};
  const auto* const known = std::ranges::find(kSigns, sign);
  if (known == kSigns.end()) {
    throw ResultError({Errc::invalid_argument,
                       "the operator '" + std::string(sign) +
                           "' is unknown; use =, !=, <, <=, >, >=, in, contains or starts_with"});
  }
  Condition out{field, static_cast<Comparison>(known - kSigns.begin()), FieldValue(pack_nothing()),
                type.reading()};
  if (out.comparison <= Comparison::unequal) {
    out.operand = exact_operand(field, operand, type);
  } else if (out.comparison <= Comparison::at_least) {
    out.operand = typed_operand(field, operand, type);
    if (out.operand.kind() == FieldValue::Kind::null)
      refuse_condition(field, std::string(sign) + " null never holds; use = or !=");
  } else if (out.comparison == Comparison::one_of) {
    read_choices(out, operand, type);
  } else {
    read_search(out, operand, type);
  }
  return out;
}

bool Condition::holds_for(std::string_view view) const {
  const std::string_view value = field_of(view, field);
  switch (comparison) {
    case Comparison::one_of:
      return identities.contains(FieldValue(value, reading).identity());
    case Comparison::contains:
      return has_part(value, *this);
    case Comparison::starts_with:
      return form_of(value) == Form::text &&
             wire::Cursor(value).bytes(value.size()).starts_with(text.value_or(""));
    default:
      return FieldValue(value, reading).satisfies(comparison, operand);
  }
}

}  // namespace shardbus::runtime
