// OtlpExporter: the queue of spans, and the thread that empties it.
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <random>
#include <system_error>
#include <utility>
#include <vector>

#include "base/guarded_log.hpp"
#include "http/collector.hpp"
#include "http/gateway/json.hpp"
#include "http/otlp_encoding.hpp"
#include "http/text.hpp"
#include "shardbus/http.hpp"
#include "transport/fork_guard.hpp"
#include "transport/threads.hpp"

namespace shardbus {

namespace {

constexpr std::size_t kQueuedSpansMax = 8192;
constexpr std::size_t kQueuedSpanBytesMax = std::size_t{8} << 20;
constexpr std::size_t kBatchSpans = 512;
constexpr milliseconds kBatchDelay{200};
constexpr milliseconds kPauseAfterFailure{1000};
constexpr milliseconds kBackoffMax{16'000};
constexpr int kAttemptsMax = 10;
constexpr milliseconds kFinalFlush{1000};

// Shared with the sinks and the thread, which a silent collector or name server may hold for longer
// than the exporter lives.
class SpanQueue {
 public:
  SpanQueue(OtlpOptions options, http::OtlpResource resource)
      : options_(std::move(options)), resource_(std::move(resource)) {}

  void push(TraceSpan span) {
    const std::size_t bytes = sizeof span + span.tracestate.size() + span.id.size() +
                              span.method.size() + span.type.size() + span.error.size();
    const std::lock_guard lock(mutex_);
    if (closing_ || spans_.size() >= kQueuedSpansMax || bytes_ + bytes > kQueuedSpanBytesMax) {
      ++dropped;
      return;
    }
    bytes_ += bytes;
    spans_.push_back(std::move(span));
    if (spans_.size() == 1 || spans_.size() == kBatchSpans) signal_.notify_all();
  }

  void run(http::Collector& collector) {
    std::unique_lock lock(mutex_);
    while (!closing_ || !spans_.empty()) {
      signal_.wait(lock, [this] { return closing_ || !spans_.empty(); });
      signal_.wait_for(lock, kBatchDelay,
                       [this] { return closing_ || spans_.size() >= kBatchSpans; });
      const std::vector<TraceSpan> taken = std::exchange(spans_, {});
      bytes_ = 0;
      lock.unlock();
      send(collector, taken);
      lock.lock();
      if (failing_) signal_.wait_for(lock, kPauseAfterFailure, [this] { return closing_; });
    }
    finished_ = true;
    signal_.notify_all();
  }

  // False: the thread is still sending.
  bool close() {
    std::unique_lock lock(mutex_);
    closing_ = true;
    signal_.notify_all();
    signal_.wait_for(lock, kFinalFlush, [this] { return finished_; });
    options_.log = nullptr;
    return finished_;
  }

  std::atomic<std::uint64_t> exported{0};
  std::atomic<std::uint64_t> dropped{0};

 private:
  void send(http::Collector& collector, std::span<const TraceSpan> spans) {
    while (!spans.empty()) {
      const auto batch = spans.first(std::min(spans.size(), kBatchSpans));
      const http::ExportOutcome outcome = deliver(collector, http::encode_otlp(resource_, batch));
      if (!outcome.failure.empty()) break;
      const std::uint64_t rejected = std::min<std::uint64_t>(outcome.rejected, batch.size());
      dropped += rejected;
      exported += batch.size() - rejected;
      spans = spans.subspan(batch.size());
    }
    dropped += spans.size();
  }

  http::ExportOutcome deliver(http::Collector& collector, const std::string& request) {
    milliseconds backoff = kPauseAfterFailure;
    for (int attempt = 1;; ++attempt, backoff = std::min(2 * backoff, kBackoffMax)) {
      http::ExportOutcome outcome = collector.post(request);
      std::unique_lock lock(mutex_);
      report(outcome);
      if (!outcome.retryable || closing_) return outcome;
      const milliseconds jittered = backoff * std::uniform_int_distribution(50, 100)(random_) / 100;
      signal_.wait_for(lock, std::max<milliseconds>(outcome.retry_after, jittered),
                       [this] { return closing_; });
      if (attempt == kAttemptsMax || (closing_ && outcome.retry_after.count() > 0)) return outcome;
    }
  }

  void report(const http::ExportOutcome& outcome) {
    const bool was_failing = std::exchange(failing_, !outcome.failure.empty());
    const bool was_partial =
        std::exchange(partial_, outcome.rejected > 0 || !outcome.message.empty());
    if (!options_.log) return;
    if (was_failing && !failing_)
      options_.log(LogLevel::info, "otlp.recovered", "spans are exported again");
    if (failing_ && !was_failing) {
      options_.log(LogLevel::warn, "otlp.failed",
                   "error=" + outcome.failure +
                       (outcome.retryable ? "; trying again"
                                          : "; spans are dropped until the collector works"));
    }
    if (partial_ && !was_partial) {
      options_.log(LogLevel::warn, "otlp.rejected",
                   "spans=" + std::to_string(outcome.rejected) +
                       " reason=" + http::json_string(outcome.message));
    }
  }

  OtlpOptions options_;
  const http::OtlpResource resource_;
  std::mutex mutex_;  // guards the rest, and the log
  std::condition_variable signal_;
  std::vector<TraceSpan> spans_;
  std::size_t bytes_ = 0;
  std::minstd_rand random_{std::random_device()()};
  bool failing_ = false;
  bool partial_ = false;
  bool closing_ = false;
  bool finished_ = false;
};

}  // namespace

class OtlpExporter::Impl : public transport::OwningProcess {
 public:
  Impl(http::Collector collector, OtlpOptions options, http::OtlpResource resource)
      : queue(std::make_shared<SpanQueue>(std::move(options), std::move(resource))),
        thread_(transport::start_thread(
            "sb-otlp", [spans = queue, to = std::move(collector)]() mutable { spans->run(to); })) {}
  ~Impl() { queue->close() ? thread_.join() : thread_.detach(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<SpanQueue> queue;

 private:
  std::thread thread_;
};

Result<OtlpExporter> OtlpExporter::start(OtlpOptions options) {
  return start(std::move(options), {});
}

Result<OtlpExporter> OtlpExporter::start(OtlpOptions options, http::OtlpResource resource) {
  resource["service.name"] = options.service_name;
  options.log = guarded_log(std::move(options.log));
  const auto address = http::parse_collector(options.endpoint);
  if (!address) return address.error();
  for (const auto& [name, value] : options.headers) {
    if (name.empty() || name.find_first_of(" :") != std::string::npos ||
        !http::is_printable(name + value))
      return Status(Errc::invalid_argument,
                    "the header " + http::json_string(name) +
                        " needs a plain name and a value of printable ASCII");
  }
  static const CURLcode kInitialised = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (kInitialised != CURLE_OK) return Status(Errc::exhausted, curl_easy_strerror(kInitialised));
  try {
    http::Collector collector(*address, options);
    return OtlpExporter(transport::make_fork_safe<Impl>(std::move(collector), std::move(options),
                                                        std::move(resource)));
  } catch (const std::system_error& error) {
    return Status(Errc::exhausted, std::string("the exporter's thread: ") + error.what());
  }
}

Status OtlpExporter::check(const std::string& endpoint) {
  const auto address = http::parse_collector(endpoint);
  return address ? Status() : address.error();
}

OtlpExporter::OtlpExporter(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

SpanSink OtlpExporter::sink() const {
  return [queue = impl_->queue](TraceSpan span) { queue->push(std::move(span)); };
}

std::uint64_t OtlpExporter::exported() const {
  return impl_->queue->exported;
}

std::uint64_t OtlpExporter::dropped() const {
  return impl_->queue->dropped;
}

}  // namespace shardbus
