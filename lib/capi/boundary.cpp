#include "capi/boundary.hpp"

#include <pthread.h>

#include <array>
#include <cstdio>
#include <new>
#include <stdexcept>
#include <system_error>

#include "shardbus/codec.hpp"

namespace shardbus::capi {
namespace {

struct LastError {
  std::array<char, 2048> message{};
  CauseText cause{};
  Status rejection;
};

// Only a pointer, because `dlopen` has little room for thread-local variables.
thread_local LastError* last_error = nullptr;
thread_local const char* last_message = "";

// Null without memory. A key's destructor runs after those of the thread's C++ objects, and not at
// exit, so that both can still make calls.
LastError* own_last_error() noexcept {
  static const std::optional<pthread_key_t> kKey = [] {
    pthread_key_t key{};
    const int failed = pthread_key_create(&key, [](void* /*value*/) {
      delete std::exchange(last_error, nullptr);
      last_message = "";
    });
    return failed == 0 ? std::optional(key) : std::nullopt;
  }();
  if (last_error == nullptr && kKey) {
    last_error = new (std::nothrow) LastError;
    (void)pthread_setspecific(*kKey, last_error);
  }
  return last_error;
}

shardbus_errc note_error(Errc code, const char* text, const CauseText& cause = {}) noexcept {
  const ErrorInfo& info = error_info(code);
  last_message = info.name.data();
  if (LastError* const own = own_last_error()) {
    (void)std::snprintf(own->message.data(), own->message.size(), "%s: %s", info.name.data(),
                        *text == '\0' ? info.sentence.data() : text);
    last_message = own->message.data();
    own->cause = cause;
    own->rejection = {};
  }
  return static_cast<shardbus_errc>(code);
}

const ErrorInfo& info_of(shardbus_errc code) {
  return error_info(static_cast<Errc>(code >= 0 && code <= UINT16_MAX ? code : UINT16_MAX));
}

}  // namespace

shardbus_errc report(const Status& status) {
  if (status.ok()) return shardbus_ok;
  const shardbus_errc code =
      note_error(status.code(), status.text().c_str(), cause_text(status.cause()));
  if (status.code() == Errc::rejected && last_error != nullptr) last_error->rejection = status;
  return code;
}

shardbus_errc report_exception() noexcept {
  try {
    throw;
  } catch (const ResultError& error) {
    return report(error.status());
  } catch (const std::bad_alloc&) {
    return note_error(Errc::exhausted, "out of memory");
  } catch (const std::system_error& error) {  // such as a thread that cannot be started
    return note_error(Errc::exhausted, error.what());
  } catch (const std::logic_error& error) {  // the C++ API's word for wrong use
    return note_error(Errc::invalid_argument, error.what());
  } catch (const std::exception& error) {
    return note_error(Errc::internal, error.what());
  } catch (...) {
    return note_error(Errc::internal, "an unknown exception");
  }
}

void refuse(const char* what, const std::string& why) {
  throw std::invalid_argument(std::string(what) + " " + why);
}

std::string_view view(shardbus_bytes bytes, const char* what) {
  if (bytes.data == nullptr && bytes.size > 0) refuse(what, "has a size, but its data is null");
  return bytes.size == 0 ? std::string_view("") : std::string_view(bytes.data, bytes.size);
}

std::string_view packed_value(shardbus_bytes bytes, const char* what) {
  if (bytes.size == 0) return pack_nothing();
  const std::string_view packed = view(bytes, what);
  msgpack::null_visitor ignore;
  std::size_t end = 0;
  if (!msgpack::parse(packed.data(), packed.size(), end, ignore) || end != packed.size())
    refuse(what, "is not one MessagePack value; pack it first");
  return packed;
}

}  // namespace shardbus::capi

const char* shardbus_error_name(shardbus_errc code) {
  return code == shardbus_ok ? "ok" : shardbus::capi::info_of(code).name.data();
}

int shardbus_error_may_have_happened(shardbus_errc code) {
  return code == shardbus_ok || shardbus::capi::info_of(code).may_have_happened ? 1 : 0;
}

const char* shardbus_last_error() {
  return shardbus::capi::last_message;
}

const char* shardbus_last_error_cause() {
  const auto* const last = shardbus::capi::last_error;
  return last == nullptr ? "" : last->cause.data();
}

const char* shardbus_last_rejection() {
  const auto* const last = shardbus::capi::last_error;
  return last == nullptr ? "" : last->rejection.text().c_str();
}

shardbus_bytes shardbus_last_rejection_details() {
  const auto* const last = shardbus::capi::last_error;
  return last == nullptr ? shardbus_bytes{} : shardbus::capi::bytes_of(last->rejection.details());
}
