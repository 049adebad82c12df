#include "capi/boundary.hpp"

#include <array>
#include <cstdio>
#include <new>
#include <stdexcept>
#include <system_error>

namespace shardbus::capi {
namespace {

// Of a fixed size, so that reporting a failed allocation needs none.
thread_local std::array<char, 2048> last_error{};
thread_local CauseText last_cause{};

shardbus_errc note_error(Errc code, const char* text, const CauseText& cause = {}) noexcept {
  last_cause = cause;
  const ErrorInfo& info = error_info(code);
  (void)std::snprintf(last_error.data(), last_error.size(), "%s: %s", info.name.data(),
                      *text == '\0' ? info.sentence.data() : text);
  return static_cast<shardbus_errc>(code);
}

const ErrorInfo& info_of(shardbus_errc code) {
  return error_info(static_cast<Errc>(code >= 0 && code <= UINT16_MAX ? code : UINT16_MAX));
}

}  // namespace

shardbus_errc report(const Status& status) {
  return status.ok() ? shardbus_ok
                     : note_error(status.code(), status.text().c_str(), cause_text(status.cause()));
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

}  // namespace shardbus::capi

const char* shardbus_error_name(shardbus_errc code) {
  return code == shardbus_ok ? "ok" : shardbus::capi::info_of(code).name.data();
}

int shardbus_error_may_have_happened(shardbus_errc code) {
  return code == shardbus_ok || shardbus::capi::info_of(code).may_have_happened ? 1 : 0;
}

const char* shardbus_last_error() {
  return shardbus::capi::last_error.data();
}

const char* shardbus_last_error_cause() {
  return shardbus::capi::last_cause.data();
}
