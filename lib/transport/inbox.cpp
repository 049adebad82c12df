#include "transport/inbox.hpp"

namespace shardbus::transport {
namespace {

constexpr std::size_t kLarge = 4096;
// A batch that has grown beyond this gives its memory back.
constexpr std::size_t kItemsKept = 4096;
constexpr std::size_t kTextsKept = 1U << 20;

std::uint32_t append(std::string& texts, std::string_view text) {
  texts.append(text);
  return static_cast<std::uint32_t>(text.size());
}

std::string_view next(const char*& at, std::uint32_t size) {
  return {std::exchange(at, at + size), size};
}

}  // namespace

bool Inbox::leave(Work work, std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  open_.items.emplace_back(std::move(work));
  bytes_ += bytes;
  return depth_.fetch_add(1) == 0;
}

bool Inbox::leave(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  const bool large = message.payload.size() > kLarge;
  Call call{std::move(done), timeout, 0, 0, 0, 0, std::string(large ? message.payload : "")};
  const std::lock_guard lock(mutex_);
  call.type = append(open_.texts, message.type);
  call.id = append(open_.texts, message.id);
  call.method = append(open_.texts, message.method);
  if (!message.headers.empty()) call.headers = append(open_.texts, message.headers);
  call.from_entity = message.from_entity;
  if (!large) call.payload = append(open_.texts, message.payload);
  if (open_.items.size() == 256) open_.items.reserve(kItemsKept);  // a burst: copy once
  open_.items.emplace_back(std::move(call));
  bytes_.fetch_add(message.payload.size(), std::memory_order_relaxed);
  return depth_.fetch_add(1) == 0;
}

Outgoing Inbox::view(const Call& call, const char*& at) {
  Outgoing message;
  message.type = next(at, call.type);
  message.id = next(at, call.id);
  message.method = next(at, call.method);
  message.headers = next(at, call.headers);
  message.from_entity = call.from_entity;
  message.payload = call.large.empty() ? next(at, call.payload) : call.large;
  return message;
}

void Inbox::swap() {
  const std::lock_guard lock(mutex_);
  std::swap(open_, taken_);
  depth_ = 0;
  bytes_ = 0;
}

void Inbox::forget() {
  taken_.items.clear();
  taken_.texts.clear();
  if (taken_.items.capacity() > kItemsKept || taken_.texts.capacity() > kTextsKept) taken_ = {};
}

}  // namespace shardbus::transport
