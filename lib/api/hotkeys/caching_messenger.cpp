#include "api/hotkeys/caching_messenger.hpp"

#include "transport/validate.hpp"

namespace shardbus::detail {

bool CachingMessenger::writes(const Outgoing& message) const {
  return !message.type.starts_with('$') && !reads_.has(message.method);
}

// A repeated operation gets its first reply, however old that is, so it must not fill the cache.
bool CachingMessenger::shares(const Outgoing& message, milliseconds timeout) const {
  return !message.type.starts_with('$') && reads_.has(message.method) && !operation_of(message) &&
         transport::fault_of(message, timeout) == transport::Fault::none;
}

Status CachingMessenger::tell(const Outgoing& message) {
  Status told = inner_->tell(message);
  if (writes(message)) cache_->invalidate(message.type, message.id);
  return told;
}

// A write invalidates twice: for the reads that its caller sends behind it, and for those of others
// that overtook it.
void CachingMessenger::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  if (shares(message, timeout)) return cache_->read(inner_, message, timeout, std::move(done));
  if (!writes(message)) return inner_->ask(message, timeout, std::move(done));
  cache_->invalidate(message.type, message.id);
  inner_->ask(message, timeout,
              [cache = cache_, type = std::string(message.type), id = std::string(message.id),
               done = std::move(done)](const ReplyView& reply) mutable {
                cache->invalidate(type, id);
                done(reply);
              });
}

Result<std::string> CachingMessenger::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  if (shares(message, timeout)) return ask_blocking(*this, message, timeout);
  Result<std::string> reply = inner_->ask_and_wait(message, timeout);
  if (writes(message)) cache_->invalidate(message.type, message.id);
  return reply;
}

}  // namespace shardbus::detail
