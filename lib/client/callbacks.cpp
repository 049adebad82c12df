#include "client/callbacks.hpp"

#include <exception>
#include <utility>

#include "shardbus/codec.hpp"

namespace shardbus::client {
namespace {

constexpr std::uint32_t kCallbackDepthMax = 4;

}  // namespace

void Callbacks::run(ReplyCallback&& callback, const ReplyView& reply) {
  if (depth_ < kCallbackDepthMax) return run_now(callback, reply);
  deferred_.push_back(
      {std::move(callback), reply.error, std::string(reply.text), std::string(reply.payload)});
}

void Callbacks::run_now(ReplyCallback& callback, const ReplyView& reply) {
  ++depth_;
  std::string thrown;
  try {
    const detail::OwnPackBuffer own;
    callback(reply);
  } catch (const std::exception& error) {
    thrown = std::string("error=") + error.what();
  } catch (...) {
    thrown = "error=an exception that is not a std::exception";
  }
  --depth_;
  if (!thrown.empty()) port_.log(LogLevel::error, "api.callback_threw", std::move(thrown));
}

void Callbacks::run_deferred(std::size_t budget) {
  for (; !deferred_.empty() && budget > 0; --budget) {
    Deferred next = std::move(deferred_.front());
    deferred_.pop_front();
    run_now(next.callback, {next.error, next.text, next.payload});
  }
}

}  // namespace shardbus::client
