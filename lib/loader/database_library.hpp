// A database's client library, which only a program that uses such a store loads.
#pragma once

#include <dlfcn.h>

#include <string>

#include "shardbus/status.hpp"

namespace shardbus::loader {

// It stays loaded. Threads: any. Errors: ResultError(store_unavailable).
class DatabaseLibrary {
 public:
  // A program that has `probe` has a copy of the library, which is then used. Two copies of SQLite
  // in one process would release each other's file locks.
  DatabaseLibrary(const char* file, const char* package, const char* probe)
      : package_(package),
        has_own_(dlsym(RTLD_DEFAULT, probe) != nullptr),
        handle_(dlopen(file, RTLD_NOW | RTLD_LOCAL)) {
    if (handle_ == nullptr && !has_own_) fail();
  }

  [[nodiscard]] void* find(const char* name) const {
    void* found = has_own_ ? dlsym(RTLD_DEFAULT, name) : nullptr;
    if (found == nullptr && handle_ != nullptr) found = dlsym(handle_, name);
    if (found == nullptr) fail();
    return found;
  }

 private:
  [[noreturn]] void fail() const {
    const char* const why = dlerror();
    throw ResultError(
        {Errc::store_unavailable, std::string("the store's library cannot be loaded: ") +
                                      (why == nullptr ? "" : why) +
                                      "; install it (Debian package: " + package_ + ")"});
  }

  const char* package_;
  bool has_own_;
  void* handle_;
};

}  // namespace shardbus::loader
