#include "fuzz/fuzz.hpp"

#include <cstdio>
#include <cstdlib>
#include <new>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SHARDBUS_SANITIZER_ALLOCATES
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SHARDBUS_SANITIZER_ALLOCATES
#endif
#endif

namespace {
thread_local std::size_t allocated = 0;
}  // namespace

#ifdef SHARDBUS_SANITIZER_ALLOCATES
// Replacing operator new would switch off some of the sanitizer's checks.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" [[gnu::visibility("default")]] void __sanitizer_malloc_hook(
    const volatile void* /*memory*/, std::size_t size) {
  allocated += size;
}
#else
void* operator new(std::size_t size) {
  allocated += size;
  if (void* memory = std::malloc(size == 0 ? 1 : size)) return memory;
  throw std::bad_alloc();
}
void operator delete(void* memory) noexcept {
  std::free(memory);
}
void operator delete(void* memory, std::size_t /*size*/) noexcept {
  std::free(memory);
}
#endif

namespace shardbus::fuzz {

void require(bool condition, std::string_view what) {
  if (condition) return;
  std::fprintf(stderr, "broken: %.*s\n", static_cast<int>(what.size()), what.data());
  std::abort();
}

std::size_t allocated_bytes() {
  return allocated;
}

}  // namespace shardbus::fuzz

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  shardbus::fuzz::check_input({reinterpret_cast<const char*>(data), size});
  return 0;
}
