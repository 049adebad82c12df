#include "http/gateway/failures.hpp"

#include "http/gateway/problem.hpp"
#include "http/text.hpp"

namespace shardbus::http {
namespace {

struct DescribedRelease {
  bool defined = false;
  MSGPACK_DEFINE_MAP(defined)
};

}  // namespace

void Failures::explain(Call call, const Status& error, UniqueFunction<void(Response)> done) {
  Response shown = problem(error);
  if (shown.status != 500) return done(std::move(shown));
  if (withholds_all_ || defined_.contains(call.type)) return done(withheld(call, error));
  const std::string type = call.type;
  node_.ask("describe", type,
            [this, call = std::move(call), error,
             done = std::move(done)](const Result<std::string>& reply) mutable {
              const auto release = unpack<DescribedRelease>(reply ? *reply : "");
              if (release && release->defined) defined_.insert(call.type);
              const bool is_undefined = reply ? release && !release->defined
                                              : reply.error().code() == Errc::no_such_type ||
                                                    reply.error().code() == Errc::no_such_method;
              done(is_undefined ? problem(error) : withheld(call, error));
            });
}

Response Failures::withheld(const Call& call, const Status& error) {
  const std::uint64_t number = ids_();
  const std::string id = to_hex({reinterpret_cast<const char*>(&number), sizeof number});
  if (log_) {
    log_(LogLevel::warn, "gateway.call_failed",
         "error_id=" + id + " call=" + json_string(excerpt(call.type + "." + call.method)) +
             " error=" + json_string(error.message()));
  }
  const std::string text = std::string(error_info(error.code()).sentence) +
                           "; the gateway's log has the reason under the id " + id;
  return problem(500, {error.code(), text, ReplyView::of(error).payload}, id);
}

}  // namespace shardbus::http
