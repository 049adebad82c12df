// Blocking asks to `$node`, and access to the fields of their replies.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>
#include <vector>

#include "shardbus/codec.hpp"
#include "shardbus/message.hpp"

namespace shardbus::detail {

// A view of part of a reply. Missing parts are nil, and nil reads as zero or empty.
// Errors: a value of another type throws std::bad_cast.
class AdminValue {
 public:
  explicit AdminValue(const msgpack::object& value) : value_(value) {}

  AdminValue operator[](std::string_view key) const;
  [[nodiscard]] std::vector<AdminValue> items() const;
  [[nodiscard]] bool nil() const { return value_.is_nil(); }
  template <class T>
  [[nodiscard]] T as() const {
    return nil() ? T{} : value_.as<T>();
  }
  [[nodiscard]] std::string text() const { return as<std::string>(); }
  [[nodiscard]] std::uint64_t number() const { return as<std::uint64_t>(); }

 private:
  msgpack::object value_;
};

// Owns what its values point into.
class AdminReply : public AdminValue {
 public:
  explicit AdminReply(Result<msgpack::object> decoded)
      : AdminValue(decoded.value()), decoded_(std::move(decoded)) {}

 private:
  Result<msgpack::object> decoded_;
};

struct AdminMember {
  std::string name;
  bool reachable = false;
  bool coordinator = false;
};

// Errors: throws ResultError; `as_result` converts it at the public boundary.
class AdminClient {
 public:
  AdminClient(std::shared_ptr<Messenger> via, milliseconds timeout)
      : via_(std::move(via)), timeout_(timeout) {}

  // An empty `node` is the connected one.
  [[nodiscard]] AdminReply ask(const std::string& node, const std::string& method,
                               std::string_view payload = {}) const;
  // Asks all at once, and returns their replies in the same order. Throws nothing.
  [[nodiscard]] std::vector<Result<std::string>> ask_all(const std::vector<std::string>& nodes,
                                                         const std::string& method,
                                                         std::string_view payload) const;
  // Adds the node and a remedy to the error of an ask.
  static Status explain(const std::string& node, const std::string& method, const Status& error);
  // Oldest first; never empty.
  [[nodiscard]] std::vector<AdminMember> members() const;

 private:
  std::shared_ptr<Messenger> via_;
  milliseconds timeout_;
};

template <class Query>
auto as_result(Query query) -> Result<decltype(query())> {
  try {
    return query();
  } catch (const ResultError& error) {
    return error.status();
  } catch (const std::bad_cast&) {
    return Status(Errc::decode_failed, "a node's reply does not follow PROTOCOL.md section 11");
  }
}

}  // namespace shardbus::detail
