// OtlpExporter: the queue of spans, and the thread that empties it.
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <system_error>
#include <utility>
#include <vector>

#include "http/collector.hpp"
#include "http/otlp_encoding.hpp"
#include "shardbus/http.hpp"
#include "transport/threads.hpp"

namespace shardbus {

namespace {

constexpr std::size_t kQueuedSpansMax = 8192;
constexpr std::size_t kQueuedSpanBytesMax = std::size_t{8} << 20;
constexpr std::size_t kBatchSpans = 512;
constexpr milliseconds kBatchDelay{200};
constexpr milliseconds kPauseAfterFailure{1000};
constexpr milliseconds kFinalFlush{1000};

// Shared with the sinks and the thread, which a silent collector or name server may hold for longer
// than the exporter lives.
class SpanQueue {
 public:
  explicit SpanQueue(OtlpOptions options) : options_(std::move(options)) {}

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
      const std::string failure = send(collector, taken);
      lock.lock();
      if (!taken.empty()) report(failure);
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
  std::string send(http::Collector& collector, std::span<const TraceSpan> spans) {
    std::string failure;
    while (!spans.empty() && failure.empty()) {
      const auto batch = spans.first(std::min(spans.size(), kBatchSpans));
      failure = collector.post(http::encode_otlp(options_.service_name, batch));
      if (!failure.empty()) break;
      exported += batch.size();
      spans = spans.subspan(batch.size());
    }
    dropped += spans.size();
    return failure;
  }

  void report(const std::string& failure) {
    if (std::exchange(failing_, !failure.empty()) == !failure.empty() || !options_.log) return;
    if (!failing_)
      return options_.log(LogLevel::info, "otlp.recovered", "spans are exported again");
    options_.log(LogLevel::warn, "otlp.failed",
                 "error=" + failure + "; spans are dropped until the collector works");
  }

  OtlpOptions options_;
  std::mutex mutex_;  // guards the rest, and the log
  std::condition_variable signal_;
  std::vector<TraceSpan> spans_;
  std::size_t bytes_ = 0;
  bool failing_ = false;
  bool closing_ = false;
  bool finished_ = false;
};

}  // namespace

class OtlpExporter::Impl {
 public:
  Impl(OtlpOptions options, const http::CollectorAddress& address)
      : queue(std::make_shared<SpanQueue>(std::move(options))),
        thread_(transport::start_thread("sb-otlp", [spans = queue, address] {
          http::Collector collector(address);
          spans->run(collector);
        })) {}
  ~Impl() { queue->close() ? thread_.join() : thread_.detach(); }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<SpanQueue> queue;

 private:
  std::thread thread_;
};

Result<OtlpExporter> OtlpExporter::start(OtlpOptions options) {
  const auto address = http::parse_collector(options.endpoint);
  if (!address) return address.error();
  try {
    return OtlpExporter(std::make_shared<Impl>(std::move(options), *address));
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
