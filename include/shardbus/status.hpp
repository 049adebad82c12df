// Errors as values: `Errc`, `Status`, and `Result<T>` (member names as in std::expected).
//
// Synchronous calls report through these; wrong use of the API (a programmer's error) throws.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "shardbus/causes.hpp"
#include "shardbus/export.hpp"

namespace shardbus {

// What went wrong; numbers are wire format (`errors.def` is the registry). Zero is success.
enum class Errc : std::uint16_t {
  ok = 0,
#define SHARDBUS_ERROR(number, name, retry, may_have_happened, sentence) name = (number),
#include "shardbus/errors.def"
#undef SHARDBUS_ERROR
};

// What a caller may do after an error.
enum class Retry : std::uint8_t { no, same_call, after_refresh };

// One row of the registry. All views point to static storage.
struct ErrorInfo {
  Errc code;
  std::string_view name;
  Retry retry;
  bool may_have_happened;
  std::string_view sentence;
};

// Finds the registry's row of `code`; an unknown number gives a row named "unknown_error" that may
// have happened. Safe from any thread.
SHARDBUS_EXPORT const ErrorInfo& error_info(Errc code) noexcept;

struct ReplyView;

namespace detail {
// A rejection has no cause, and its details are the application's own bytes.
inline ErrorFields fields_of(Errc code, std::string_view packed) noexcept {
  return code == Errc::ok || code == Errc::rejected ? ErrorFields{{}, packed}
                                                    : ErrorFields::of(packed);
}
}  // namespace detail

// Outcome of a call without a value: success, or a code and a text for humans. A tell's may be
// ignored: what is refused later is counted and logged anyway.
class Status {
 public:
  Status() noexcept = default;
  Status(Errc code, std::string text) : code_(code), text_(std::move(text)) {}
  explicit Status(Errc code) : code_(code) {}
  Status(Errc code, std::string text, std::string_view details)
      : code_(code),
        text_(std::move(text)),
        details_(details.empty() ? nullptr : std::make_shared<const std::string>(details)) {}

  [[nodiscard]] bool ok() const noexcept { return code_ == Errc::ok; }
  // Throws ResultError where the call failed: for programs that can do nothing about it.
  void check() const;
  explicit operator bool() const noexcept { return ok(); }
  [[nodiscard]] Errc code() const noexcept { return code_; }
  // Detail of this one failure; may be empty.
  [[nodiscard]] const std::string& text() const noexcept { return text_; }
  // Of `rejected`, whose text is the rejection's name: one packed value, valid as long as this is.
  [[nodiscard]] std::string_view details() const noexcept {
    return detail::fields_of(code_, fields()).details;
  }
  // Tells errors with the same code apart (causes.hpp); usually empty. Compare this, not the text.
  [[nodiscard]] std::string_view cause() const noexcept {
    return detail::fields_of(code_, fields()).cause;
  }
  // A copy with this cause, of at most 64 bytes. A success or a rejection is copied unchanged.
  [[nodiscard]] Status with_cause(std::string_view cause) const {
    if (ok() || code_ == Errc::rejected) return *this;
    Status copy(code_, text_, detail::ErrorFields{cause, details()}.packed());
    copy.of_ask_ = of_ask_;
    return copy;
  }
  [[nodiscard]] std::string_view name() const noexcept { return error_info(code_).name; }
  // "name: detail", or the registry's sentence where there is no detail.
  [[nodiscard]] std::string message() const {
    if (ok()) return "ok";
    const ErrorInfo& info = error_info(code_);
    return std::string(info.name) + ": " + (text_.empty() ? std::string(info.sentence) : text_);
  }
  // An ask's error describes that ask, not the handler that made it and passes it on.
  [[nodiscard]] static Status of_ask(Errc code, std::string text, std::string_view details = {}) {
    Status status(code, std::move(text), details);
    status.of_ask_ = true;
    return status;
  }
  [[nodiscard]] bool is_of_ask() const noexcept { return of_ask_; }

  friend bool operator==(const Status& a, const Status& b) { return a.code_ == b.code_; }

 private:
  friend struct ReplyView;
  [[nodiscard]] std::string_view fields() const noexcept {
    return details_ ? *details_ : std::string_view();
  }

  Errc code_ = Errc::ok;
  bool of_ask_ = false;
  std::string text_;
  std::shared_ptr<const std::string> details_;
};

// Thrown by `Result<T>::value()` and `Status::check()` of what failed.
class ResultError : public std::runtime_error {
 public:
  explicit ResultError(Status status)
      : std::runtime_error(status.message()), status_(std::move(status)) {}
  [[nodiscard]] const Status& status() const noexcept { return status_; }

 private:
  Status status_;
};

namespace detail {
// Throws ResultError, or for a rejection its subclass Rejected.
[[noreturn]] SHARDBUS_EXPORT void throw_error(const Status& status);
}  // namespace detail

inline void Status::check() const {
  if (!ok()) detail::throw_error(*this);
}

class Client;
class Node;

namespace detail {

// The memory that views in a decoded value point into.
struct ViewStorage {
  std::shared_ptr<const void> memory;
  std::string_view payload;  // in `memory`
  bool (*has_views)(std::string_view payload, const void* value) = nullptr;

  void check_detachable(const void* value) const {
    if (memory == nullptr || value == nullptr || !has_views(payload, value)) return;
    throw std::logic_error(
        "the value has views (such as std::string_view) into a temporary Result; keep the Result "
        "in a variable, or use owning types such as std::string");
  }
};
struct NoViewStorage {
  void check_detachable(const void* /*value*/) const {}
};

// The exceptions are what the compiled library returns, whose layout must not change.
template <class T>
inline constexpr bool kCanHoldViews = !std::is_scalar_v<T> && !std::is_same_v<T, std::string> &&
                                      !std::is_same_v<T, Node> && !std::is_same_v<T, Client>;

}  // namespace detail

// A value or the Status that says why there is none.
//
// Ownership: views in a decoded value (std::string_view, msgpack::object) are valid as long as this
// Result or a copy of it. Taking such a value out of a temporary Result throws std::logic_error.
template <class T>
class [[nodiscard]] Result {
 public:
  using value_type = T;
  using error_type = Status;

  Result(T value) : data_(std::in_place_index<0>, std::move(value)) {}
  Result(T value, detail::ViewStorage storage)
      : data_(std::in_place_index<0>, std::move(value)), storage_(std::move(storage)) {}
  // Throws std::logic_error if `status` is no error: there would be neither a value nor a reason.
  Result(Status status) : data_(std::in_place_index<1>, std::move(status)) {
    if (error().ok()) throw std::logic_error("a Result without a value was made from an ok Status");
  }

  [[nodiscard]] bool has_value() const noexcept { return data_.index() == 0; }
  explicit operator bool() const noexcept { return has_value(); }

  // Throws ResultError where there is no value.
  T& value() & { return checked(*this); }
  const T& value() const& { return checked(*this); }
  T&& value() && {
    storage_.check_detachable(operator->());
    return std::move(checked(*this));
  }

  // As in std::expected, undefined where there is no value; and `error()` where there is one.
  T& operator*() & noexcept { return *std::get_if<0>(&data_); }
  const T& operator*() const& noexcept { return *std::get_if<0>(&data_); }
  const T& operator*() const&& noexcept(!detail::kCanHoldViews<T>) {
    storage_.check_detachable(operator->());
    return **this;
  }
  T* operator->() noexcept { return std::get_if<0>(&data_); }
  const T* operator->() const noexcept { return std::get_if<0>(&data_); }
  [[nodiscard]] const Status& error() const noexcept { return *std::get_if<1>(&data_); }
  template <class U>
  [[nodiscard]] T value_or(U&& other) const& {
    return has_value() ? **this : static_cast<T>(std::forward<U>(other));
  }
  template <class U>
  [[nodiscard]] T value_or(U&& other) const&& {
    storage_.check_detachable(operator->());
    return value_or(std::forward<U>(other));
  }

 private:
  template <class Self>
  static auto& checked(Self& self) {
    if (!self.has_value()) detail::throw_error(self.error());
    return *std::get_if<0>(&self.data_);
  }

  using Storage =
      std::conditional_t<detail::kCanHoldViews<T>, detail::ViewStorage, detail::NoViewStorage>;

  std::variant<T, Status> data_;
  [[no_unique_address]] Storage storage_;
};

template <>
class [[nodiscard]] Result<void> {
 public:
  using value_type = void;
  using error_type = Status;

  Result() noexcept = default;
  Result(Status status) : status_(std::move(status)) {}

  [[nodiscard]] bool has_value() const noexcept { return status_.ok(); }
  explicit operator bool() const noexcept { return has_value(); }
  void value() const { status_.check(); }
  [[nodiscard]] const Status& error() const noexcept { return status_; }

 private:
  Status status_;
};

namespace detail {

template <class T>
concept Streamable = requires(std::ostream& out, const T& value) {
  out << value;
};

// The conversion to this makes any operator of the program a better match than ours.
struct PrintedOutcome {
  PrintedOutcome(Errc code) : text(code == Errc::ok ? "ok" : error_info(code).name) {}
  PrintedOutcome(const Status& status) : text(status.message()) {}
  template <class T>
  PrintedOutcome(const Result<T>& result) : text(result ? "ok" : result.error().message()) {
    if constexpr (Streamable<T>) {
      value = result.operator->();
      print = [](std::ostream& out, const void* one) { out << *static_cast<const T*>(one); };
    }
  }

  std::string text;
  const void* value = nullptr;
  void (*print)(std::ostream& out, const void* value) = nullptr;
};

}  // namespace detail

// Prints an Errc, a Status or a Result. A value that cannot be printed is shown as "ok".
inline std::ostream& operator<<(std::ostream& out, const detail::PrintedOutcome& outcome) {
  if (outcome.value == nullptr) return out << outcome.text;
  outcome.print(out, outcome.value);
  return out;
}

}  // namespace shardbus
