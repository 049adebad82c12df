// Queries of the views of a durable type. See lib/docs/frontend/views.md.
#pragma once

#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "shardbus/codec.hpp"
#include "shardbus/entity_ref.hpp"

namespace shardbus {

// Threads: this and the next three are plain values.
struct ViewCondition {
  ViewCondition() = default;
  // For example {"seats.free", ">", 0}.
  template <class T>
  ViewCondition(std::string name, std::string comparison, const T& operand)
      : field(std::move(name)), op(std::move(comparison)), value(pack(operand)) {}

  std::string field;
  std::string op;     // = != < <= > >= in contains starts_with
  std::string value;  // one packed scalar, or for `in` an array of them
};

struct ViewQuery {
  std::vector<ViewCondition> where{};  // all must hold
  std::string order_by{};              // a field; empty: the id
  bool descending = false;
  std::uint32_t page_size = 1000;             // 1..1000 rows
  std::string after{};                        // ViewPage::next of the same query; empty: the start
  milliseconds timeout = kDefaultAskTimeout;  // for each page
};

struct ViewRow {
  std::string id;
  std::string view;  // a packed map

  // Errors: decode_failed.
  template <class T>
  [[nodiscard]] Result<T> as() const {
    return unpack<T>(view);
  }
};

struct ViewPage {
  std::vector<ViewRow> rows;  // may be few or none although more follow
  std::string next;           // empty: this is the last page
};

namespace detail {

template <class Rows>
class RowIterator {
 public:
  explicit RowIterator(Rows& rows) : rows_(&rows), row_(rows.next()) {}
  const Result<ViewRow>& operator*() const { return *row_; }
  RowIterator& operator++() {
    row_ = *row_ ? rows_->next() : std::nullopt;
    return *this;
  }
  bool operator==(std::default_sentinel_t /*end*/) const { return !row_; }

 private:
  Rows* rows_;
  std::optional<Result<ViewRow>> row_;
};

}  // namespace detail

class FirstRows;

// The result of a query, which is fetched page by page. A range `for` yields each
// `Result<ViewRow>`, and ends after the first error.
//
// Ownership: it may outlive its node or client. Threads: one at a time; calls block.
// Errors: those of an ask, invalid_argument (also if the type has no view), no_such_type,
// not_authorised, overloaded, store_unavailable, version_mismatch (the node has no queries).
// After an error, the next call tries the same page again.
class SHARDBUS_EXPORT ViewRows {
 public:
  ViewRows(std::shared_ptr<Messenger> via, std::string type, ViewQuery query)
      : via_(std::move(via)), type_(std::move(type)), query_(std::move(query)) {}

  // Use one of these two. After the end, they give an empty page and nothing.
  Result<ViewPage> next_page();
  std::optional<Result<ViewRow>> next();

  // Ends after so many rows, and asks for no larger pages: `client.query(...).limit(10)`.
  [[nodiscard]] FirstRows limit(std::uint64_t rows) &&;

  using Iterator = detail::RowIterator<ViewRows>;
  Iterator begin() { return Iterator(*this); }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  std::shared_ptr<Messenger> via_;
  std::string type_;
  ViewQuery query_;
  std::vector<ViewRow> unread_;  // in reverse
  bool ended_ = false;
};

// The first rows of a ViewRows, which it owns. Threads and errors are the same.
class FirstRows {
 public:
  FirstRows(ViewRows rows, std::uint64_t count) : rows_(std::move(rows)), left_(count) {}

  std::optional<Result<ViewRow>> next() {
    if (left_ == 0) return std::nullopt;
    std::optional<Result<ViewRow>> row = rows_.next();
    if (row && *row) --left_;
    return row;
  }
  detail::RowIterator<FirstRows> begin() { return detail::RowIterator(*this); }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  ViewRows rows_;
  std::uint64_t left_;
};

inline FirstRows ViewRows::limit(std::uint64_t rows) && {
  if (rows < query_.page_size) query_.page_size = static_cast<std::uint32_t>(rows);
  return {std::move(*this), rows};
}

namespace detail {

// A condition as people write it, such as `free >= 10` or `tags contains new`. It borrows the text.
struct ConditionText {
  std::string_view field, op;
  std::string_view value;  // JSON, or else text
};
// Errors: invalid_argument, whose text is only the remedy.
SHARDBUS_EXPORT Result<ConditionText> split_condition(std::string_view text);
// That of the `$node` method `query` (lib/wire/VIEWS.md).
SHARDBUS_EXPORT std::string query_payload(const std::string& type, const ViewQuery& query,
                                          bool explain = false);

}  // namespace detail
}  // namespace shardbus
