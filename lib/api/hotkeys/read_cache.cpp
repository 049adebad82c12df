#include "shardbus/read_cache.hpp"

#include <stdexcept>
#include <utility>

#include "api/hotkeys/caching_messenger.hpp"
#include "api/operation.hpp"
#include "wire/limits.hpp"

namespace shardbus {
namespace {

const ReadCacheOptions& checked_cache_options(const ReadCacheOptions& options) {
  for (const auto& [name, time] :
       {std::pair{"ttl", options.ttl}, {"shared_timeout", options.shared_timeout}}) {
    if (time.count() >= 0 && time.count() <= wire::kTimeLeftMsMax) continue;
    throw std::invalid_argument(std::string("ReadCacheOptions::") + name + " is " +
                                std::to_string(time.count()) + " ms; allowed: 0 to a day");
  }
  for (const auto& [name, limit] : {std::pair{"max_entries", options.max_entries},
                                    {"max_bytes", options.max_bytes},
                                    {"max_waiters", options.max_waiters}}) {
    if (limit > 0) continue;
    throw std::invalid_argument(std::string("ReadCacheOptions::") + name +
                                " is 0; allowed: at least 1");
  }
  return options;
}

}  // namespace

ReadCache::ReadCache(const ReadCacheOptions& options)
    : reads_(std::make_shared<detail::SharedReads>(checked_cache_options(options))) {}

// A given operation id stays outermost, where the cache sees it.
EntityRef ReadCache::wrap(const EntityRef& entity, std::vector<std::string> reads) const {
  std::shared_ptr<Messenger> via = entity.messenger();
  const auto operation = detail::take_operation(via);
  const EntityRef cached(std::make_shared<detail::CachingMessenger>(
                             via, reads_, detail::ReadMethods(std::move(reads))),
                         entity.type(), entity.id());
  return operation ? cached.with_operation(*operation) : cached;
}

void ReadCache::invalidate(const EntityRef& entity) const {
  reads_->invalidate(entity.type(), entity.id());
}

void ReadCache::clear() const {
  reads_->clear();
}

ReadCacheStats ReadCache::stats() const {
  return reads_->stats();
}

}  // namespace shardbus
