// Calls into user code: nothing that it throws gets further, nor what it packs.
#pragma once

#include <exception>
#include <string>
#include <utility>

#include "shardbus/codec.hpp"

namespace shardbus::runtime {

// Whether a handler that answers with this code would wrongly tell its caller that the message was
// not delivered. The exceptions are how a handler rejects a message on purpose.
inline bool denies_delivery(Errc code) {
  return code != Errc::ok && !error_info(code).may_have_happened && code != Errc::no_such_method &&
         code != Errc::invalid_argument && code != Errc::not_authorised &&
         code != Errc::revision_conflict && code != Errc::rejected;
}

// What the call threw, as text; empty if it returned.
template <class F>
std::string failure_of(F&& call) {
  const detail::OwnPackBuffer own;
  try {
    std::forward<F>(call)();
    return {};
  } catch (const std::exception& error) {
    return *error.what() == '\0' ? "an exception without a text" : error.what();
  } catch (...) {
    return "an exception that is not a std::exception";
  }
}

}  // namespace shardbus::runtime
