// Saves and loads entities without a node.
#pragma once

#include <gmock/gmock.h>

#include "shardbus/entity.hpp"

namespace shardbus::stored_test {

using namespace std::chrono_literals;
using testing::HasSubstr;

template <class T>
Result<std::string> stored(const T& value) try {
  return std::string(detail::pack_stored(value));
} catch (const ResultError& error) {
  return error.status();
}

template <class T>
Result<T> recovered(std::string_view bytes, detail::Fit fit = detail::Fit::stored) try {
  T value{};
  detail::StoredData(bytes, fit).read(value);
  return value;
} catch (const ResultError& error) {
  return error.status();
}

template <class T>
std::string problem(const Result<T>& result) {
  return result ? "" : result.error().text();
}

// Why an `Old` cannot be recovered as a `New`; empty if it can.
template <class New, class Old>
std::string misfit(const Old& value, detail::Fit fit = detail::Fit::stored) {
  return problem(recovered<New>(stored(value).value(), fit));
}

template <class T>
std::unique_ptr<Entity> make(TypeOptions options = {}) {
  return entity_type<T>("t", std::move(options)).create(Context(nullptr, "t", "a", "n"));
}

template <class T>
T state_of(Entity& entity) {
  std::string bytes;
  EXPECT_TRUE(entity.save(bytes));
  return recovered<T>(bytes).value();
}

struct Line {
  int qty = 0;
  MSGPACK_DEFINE_MAP(qty)
  auto operator<=>(const Line&) const = default;
};

}  // namespace shardbus::stored_test
