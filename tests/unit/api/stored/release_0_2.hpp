// A state as an application of release 0.2.0 declared it, with its own adaptors for the types that
// the release lacked. release_0_2.bin is what that release's `pack` made of `sample()`.
#pragma once

#include <chrono>
#include <filesystem>
#include <fstream>
#include <variant>

#include "shardbus/codec.hpp"

namespace release_0_2 {
enum class Stage { open, paid };
using Minute = std::chrono::sys_time<std::chrono::minutes>;
using Code = std::variant<short, unsigned short>;
}  // namespace release_0_2

MSGPACK_ADD_ENUM(release_0_2::Stage)

template <>
struct msgpack::adaptor::pack<release_0_2::Minute> {
  auto& operator()(auto& to, release_0_2::Minute time) const {
    return to.pack(time.time_since_epoch().count());
  }
};
template <>
struct msgpack::adaptor::convert<release_0_2::Minute> {
  const msgpack::object& operator()(const msgpack::object& from, release_0_2::Minute& time) const {
    time = release_0_2::Minute(std::chrono::minutes(from.as<int>()));
    return from;
  }
};
template <>
struct msgpack::v1::adaptor::pack<release_0_2::Code> {
  auto& operator()(auto& to, release_0_2::Code code) const { return to.pack(std::get<1>(code)); }
};
template <>
struct msgpack::v1::adaptor::convert<release_0_2::Code> {
  const msgpack::object& operator()(const msgpack::object& from, release_0_2::Code& code) const {
    code = from.as<unsigned short>();
    return from;
  }
};

namespace release_0_2 {

struct Item {
  std::string name;
  double weight = 0;
  MSGPACK_DEFINE(name, weight)
  bool operator==(const Item&) const = default;
};

struct Order {
  std::map<int, Item> items;
  std::unordered_set<int> seats;
  std::optional<int> discount;
  std::vector<char> blob;
  std::uint64_t serial = 0;
  Stage stage{};
  Minute at;
  Code code;
  int cache = 0;
  MSGPACK_DEFINE_MAP(items, seats, discount, blob, MSGPACK_NVP("no", serial), stage, at, code)
  bool operator==(const Order&) const = default;
};

inline Order sample() {
  return {{{3, {"tea", 2.0}}},
          {1, 2, 3},
          {},
          {'\0', '\xff'},
          UINT64_MAX,
          Stage::paid,
          Minute(std::chrono::minutes(5)),
          Code(std::in_place_index<1>, 4)};
}

inline std::string fixture() {
  std::ifstream file(std::filesystem::path(__FILE__).replace_extension("bin"), std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace release_0_2
