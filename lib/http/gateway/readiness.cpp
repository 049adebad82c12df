#include "http/gateway/readiness.hpp"

#include "http/health.hpp"

namespace shardbus::http {
namespace {

Response readiness_verdict(bool ready) {
  return ready ? Response{200, "ok\n"} : Response{503, "not ready\n"};
}

bool shows_readiness(const Result<std::string>& reply) try {
  return reply && why_unready(Json::parse(to_json(*reply).value())).empty();
} catch (const std::exception&) {
  return false;
}

}  // namespace

void Readiness::answer(Exchange& exchange, bool closing) {
  if (closing) return exchange.respond(readiness_verdict(false));
  std::erase_if(waiting_, [](const std::weak_ptr<Exchange>& one) { return one.expired(); });
  waiting_.push_back(exchange.weak_from_this());
  if (std::exchange(asking_, true)) return;
  node_.ask("status", "", [this](const Result<std::string>& reply) {
    asking_ = false;
    const bool ready = shows_readiness(reply);
    for (const std::weak_ptr<Exchange>& one : std::exchange(waiting_, {})) {
      if (const auto open = one.lock()) open->respond(readiness_verdict(ready));
    }
  });
}

}  // namespace shardbus::http
