#include "sim/account_releases.hpp"

#include "shardbus/codec.hpp"
#include "wire/fields.hpp"

namespace shardbus::sim {

ReleasedState read_state(std::string_view stored) {
  if (const Result<PostingValue> plain = unpack<PostingValue>(stored)) return {*plain};
  ReleasedState state;
  wire::Cursor in(stored);
  wire::read_map(in, [&](std::string_view key) {
    if (key == "value") state.value = unpack<PostingValue>(in.raw()).value();
    if (key == "mark") state.mark = in.uint();
    return true;
  });
  return state;
}

std::string packed_state(const ReleasedState& state) {
  std::string packed;
  wire::Writer out(packed);
  out.map(state.mark ? 2 : 1);
  if (state.mark) {
    out.str("mark");
    out.uint(*state.mark);
  }
  out.str("value");
  out.raw(pack(state.value));
  return packed;
}

std::string description_of_release(std::uint32_t release) {
  std::string packed;
  wire::Writer out(packed);
  out.map(2);
  out.str("defined");
  out.boolean(true);
  out.str("state");
  out.array(3);
  out.str("record");
  out.str("Account");
  out.array(release);
  for (std::uint32_t i = 0; i < release; ++i) {
    out.array(3);
    out.str(i == 0 ? "value" : "mark");
    out.str(i == 0 ? "any" : "int");
    out.boolean(true);
  }
  return packed;
}

std::string AddedField::fault_in(const ReleasedState& state, std::uint32_t release,
                                 const Books& books) const {
  if (release == 1) return state.mark ? "is given a field that its release lacks" : "";
  std::size_t expected = state.value.first;
  while (expected != 0 && !marked_.contains(expected)) expected = books.posting(expected).parent;
  if (state.mark.value_or(0) == expected) return {};
  return "has lost its added field: it is p" + std::to_string(state.mark.value_or(0)) +
         " instead of p" + std::to_string(expected);
}

}  // namespace shardbus::sim
