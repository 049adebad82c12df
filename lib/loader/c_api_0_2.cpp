// libshardbus.so.6, for C programs that were linked with release 0.2.0.
//
// It loads the current library privately instead of depending on it. A C++ program of 0.2.0 would
// otherwise bind to classes whose layout has changed.
#include <dlfcn.h>

#include <cstdio>
#include <cstdlib>
#include <string>

#include "loader/forward.hpp"
#include "shardbus/c/shardbus.h"

namespace {

void* load_current() {
  Dl_info self{};
  std::string folder =
      dladdr(reinterpret_cast<void*>(&load_current), &self) != 0 ? self.dli_fname : "";
  folder.resize(folder.rfind('/') + 1);
  void* const beside = dlopen((folder + SHARDBUS_CURRENT_SONAME).c_str(), RTLD_NOW | RTLD_LOCAL);
  return beside != nullptr ? beside : dlopen(SHARDBUS_CURRENT_SONAME, RTLD_NOW | RTLD_LOCAL);
}

// A failure ends the program as the dynamic linker would.
void* find_symbol(const char* name) {
  static void* const kLibrary = load_current();
  void* const found = kLibrary == nullptr ? nullptr : dlsym(kLibrary, name);
  if (found != nullptr) return found;
  (void)std::fprintf(
      stderr, "libshardbus.so.6: %s; install " SHARDBUS_CURRENT_SONAME " beside it\n", dlerror());
  std::_Exit(127);
}

// Before `main`, which may change the directory that a relative library path starts from.
[[gnu::constructor]] void load_early() {
  find_symbol("shardbus_tell");
}

}  // namespace

SHARDBUS_FORWARD(shardbus_ask, 3)
SHARDBUS_FORWARD(shardbus_ask_async, 4)
SHARDBUS_FORWARD(shardbus_buffer_bytes, 1)
SHARDBUS_FORWARD(shardbus_buffer_free, 1)
SHARDBUS_FORWARD(shardbus_cancel_timer, 2)
SHARDBUS_FORWARD(shardbus_client_caller, 1)
SHARDBUS_FORWARD(shardbus_client_close, 1)
SHARDBUS_FORWARD(shardbus_client_connect, 2)
SHARDBUS_FORWARD(shardbus_client_flush, 2)
SHARDBUS_FORWARD(shardbus_context_caller, 1)
SHARDBUS_FORWARD(shardbus_emit, 2)
SHARDBUS_FORWARD(shardbus_entity_id, 1)
SHARDBUS_FORWARD(shardbus_erase, 1)
SHARDBUS_FORWARD(shardbus_error_may_have_happened, 1)
SHARDBUS_FORWARD(shardbus_error_name, 1)
SHARDBUS_FORWARD(shardbus_fail, 3)
SHARDBUS_FORWARD(shardbus_keep_port, 2)
SHARDBUS_FORWARD(shardbus_last_error, 0)
SHARDBUS_FORWARD(shardbus_node_address, 1)
SHARDBUS_FORWARD(shardbus_node_caller, 1)
SHARDBUS_FORWARD(shardbus_node_close, 1)
SHARDBUS_FORWARD(shardbus_node_host, 2)
SHARDBUS_FORWARD(shardbus_node_leave, 2)
SHARDBUS_FORWARD(shardbus_node_reload_access, 1)
SHARDBUS_FORWARD(shardbus_node_start, 2)
SHARDBUS_FORWARD(shardbus_node_wait_ready, 3)
SHARDBUS_FORWARD(shardbus_passivate, 1)
SHARDBUS_FORWARD(shardbus_port_answer, 3)
SHARDBUS_FORWARD(shardbus_revision, 2)
SHARDBUS_FORWARD(shardbus_set_result, 2)
SHARDBUS_FORWARD(shardbus_set_timer, 2)
SHARDBUS_FORWARD(shardbus_tell, 2)
