#include "http/gateway/streams.hpp"

#include "http/gateway/events.hpp"
#include "http/gateway/json.hpp"
#include "http/gateway/problem.hpp"
#include "shardbus/watch.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::http {

struct Streams::Value {
  std::string packed;
  bool is_page = false;  // of events
  Reservation reserved;
  std::string event{};  // made by the first stream that sends it
  Status fault{};       // which ends the stream after that
};

// A change reaches all watchers of an entity with the same bytes. They share one copy and its JSON.
// Threads: any.
class Streams::Values {
 public:
  explicit Values(std::shared_ptr<Budget> budget) : budget_(std::move(budget)) {}

  // Null: there is no room for it.
  std::shared_ptr<Value> share(std::string_view packed, bool is_page) {
    const std::lock_guard lock(mutex_);
    for (const std::weak_ptr<Value>& weak : recent_) {
      if (auto known = weak.lock(); known && known->is_page == is_page && known->packed == packed)
        return known;
    }
    Reservation reserved(budget_);
    if (!reserved.resize(packed.size())) return nullptr;
    auto value = std::make_shared<Value>(Value{std::string(packed), is_page, std::move(reserved)});
    recent_[made_++ % recent_.size()] = value;
    return value;
  }

 private:
  const std::shared_ptr<Budget> budget_;
  std::mutex mutex_;
  std::array<std::weak_ptr<Value>, 16> recent_;
  std::size_t made_ = 0;
};

// Its exchange owns it, so whoever may end the stream holds it meanwhile.
class Streams::Stream final : public EventSource, public std::enable_shared_from_this<Stream> {
 public:
  Stream(Streams& all, Server& server, Exchange& exchange, Caller caller,
         std::shared_ptr<Messenger> via, const Outgoing& read)
      : all_(all),
        server_(server),
        exchange_(exchange),
        caller_(std::move(caller)),
        type_(read.type),
        method_(read.method == wire::kFollow ? kEventsMethod : read.method),
        watch_(std::move(via), read) {
    all_.open_.insert(this);
    ++all_.size_;
  }
  ~Stream() override {
    all_.open_.erase(this);
    --all_.size_;
  }

  void pull() override {
    if (!fault_) {
      return server_.mailbox()->post([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->fail(problem(502, self->fault_));
      });
    }
    watch_.next(ReplyCallback([weak = weak_from_this(), values = all_.values_,
                               is_page = method_ == kEventsMethod,
                               mailbox = server_.mailbox()](const ReplyView& reply) {
      if (weak.expired()) return;
      mailbox->post([weak, status = reply.status(),
                     value = reply.ok() ? values->share(reply.payload, is_page) : nullptr] {
        if (const auto self = weak.lock()) status ? self->send(value) : self->explain(status);
      });
    }));
  }

  void end_if_revoked(Admission& admission) {
    if (!admission.still_allows(caller_, type_, method_))
      fail(problem({Errc::not_authorised, "the token or its right to this method was revoked"}));
  }

 private:
  void send(const std::shared_ptr<Value>& value) {
    if (!value) return fail(reply_does_not_fit());
    if (value->event.empty()) {
      Result<std::string> text =
          value->is_page ? events_to_stream(value->packed, value->fault) : to_json(value->packed);
      if (!text) return fail(problem(502, text.error()));
      if (!value->reserved.resize(value->packed.size() + text->size()))
        return fail(reply_does_not_fit());
      value->event.reserve(text->size() + 8);
      value->is_page ? value->event.append(*text)
                     : value->event.append("data: ").append(*text).append("\n\n");
    }
    fault_ = value->fault;
    exchange_.send({value, &value->event});
  }

  void explain(const Status& error) {
    all_.failures_.explain({type_, method_}, error, [weak = weak_from_this()](Response why) {
      if (const auto self = weak.lock()) self->fail(std::move(why));
    });
  }

  void fail(Response why) {
    if (!exchange_.is_streaming()) return exchange_.respond(std::move(why));
    exchange_.finish("event: error\ndata: " + why.body + "\n\n");
  }

  Streams& all_;
  Server& server_;
  Exchange& exchange_;
  const Caller caller_;
  const std::string type_, method_;
  RawWatch watch_;
  Status fault_;
};

void Streams::open(Server& server, Exchange& exchange, Caller caller,
                   std::shared_ptr<Messenger> via, const Outgoing& read) {
  if (!values_) values_ = std::make_shared<Values>(server.budget());
  exchange.stream_from(
      std::make_shared<Stream>(*this, server, exchange, std::move(caller), std::move(via), read));
}

void Streams::end_revoked(Admission& admission) {
  for (auto next = open_.begin(); next != open_.end();)
    (*next++)->shared_from_this()->end_if_revoked(admission);
}

}  // namespace shardbus::http
