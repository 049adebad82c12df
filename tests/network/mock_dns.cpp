// A getaddrinfo that never sends a query.
//
// The folder $MOCK_DNS has one file per name, with its records separated by spaces, or "fail", or
// "stall", which blocks until the file says something else. Other names do not exist. Each lookup
// appends "THREAD NAME" to the file `lookups` there.
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <array>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <vector>

namespace {

int resolve_literal(const char* host, const char* service, const addrinfo* hints, addrinfo** list) {
  addrinfo numeric = hints != nullptr ? *hints : addrinfo{};
  numeric.ai_flags |= AI_NUMERICHOST;
  const auto real = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(host, service, &numeric, list);
}

std::vector<std::string> words_in(const std::string& path) {
  std::ifstream file(path);
  return {std::istream_iterator<std::string>(file), {}};
}

void note_lookup(const std::string& folder, const std::string& host) {
  std::array<char, 16> thread{};
  pthread_getname_np(pthread_self(), thread.data(), thread.size());
  std::ofstream(folder + "/lookups", std::ios::app) << thread.data() + (" " + host + "\n");
}

}  // namespace

extern "C" __attribute__((visibility("default"))) int getaddrinfo(const char* host,
                                                                  const char* service,
                                                                  const addrinfo* hints,
                                                                  addrinfo** list) {
  const int literal = resolve_literal(host, service, hints, list);
  const char* variable = std::getenv("MOCK_DNS");
  const bool numeric_only = hints != nullptr && (hints->ai_flags & AI_NUMERICHOST) != 0;
  if (literal == 0 || numeric_only || host == nullptr || variable == nullptr) return literal;
  const std::string folder = variable;
  note_lookup(folder, host);
  std::vector<std::string> records = words_in(folder + "/" + host);
  while (records == std::vector<std::string>{"stall"}) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    records = words_in(folder + "/" + host);
  }
  if (records == std::vector<std::string>{"fail"}) return EAI_AGAIN;
  *list = nullptr;
  addrinfo** end = list;
  for (const std::string& record : records) {
    if (resolve_literal(record.c_str(), service, hints, end) != 0) continue;
    while (*end != nullptr) end = &(*end)->ai_next;
  }
  return *list != nullptr ? 0 : EAI_NONAME;
}
