#include "http/openapi/request.hpp"

#include "http/gateway/problem.hpp"
#include "http/openapi/document.hpp"

namespace shardbus::http {
namespace {

struct TypeNames {
  std::vector<std::string> names;
  std::set<std::string> with_events;
  MSGPACK_DEFINE_MAP(names, with_events)
};

struct DescribedType {
  std::string description;
  bool has_view = false;
  MSGPACK_DEFINE_MAP(description, has_view)
};

class OpenApiRequest : public std::enable_shared_from_this<OpenApiRequest> {
 public:
  OpenApiRequest(Exchange& exchange, NodeAsks node, OpenApiDocument document)
      : exchange_(exchange.weak_from_this()),
        node_(std::move(node)),
        document_(std::move(document)) {}

  void start() { ask("releases", "", &OpenApiRequest::on_names); }

 private:
  using Step = void (OpenApiRequest::*)(const Result<std::string>&);

  void ask(std::string_view method, std::string_view type, Step step) {
    node_.ask(method, type, [self = shared_from_this(), step](const Result<std::string>& reply) {
      try {
        if (!self->exchange_.expired()) ((*self).*step)(reply);
      } catch (const ResultError& error) {
        self->respond(problem(503, error.status()));
      } catch (const nlohmann::json::exception& error) {
        self->respond(problem({Errc::internal, error.what()}));
      }
    });
  }

  void on_names(const Result<std::string>& reply) {
    TypeNames all = unpack<TypeNames>(reply.value()).value();
    types_ = std::move(all.names);
    with_events_ = std::move(all.with_events);
    std::erase_if(types_, [this](const std::string& type) { return !document_.concerns(type); });
    next();
  }

  void on_description(const Result<std::string>& reply) {
    const std::string& type = types_[done_++];
    if (!reply && (reply.error().code() == Errc::no_such_type ||
                   reply.error().code() == Errc::no_such_method)) {
      nlohmann::json known{{"open", true}};
      if (with_events_.contains(type)) known["persistence"] = "events";
      document_.add(type, known, false);
    } else {
      const DescribedType described = unpack<DescribedType>(reply.value()).value();
      document_.add(type, nlohmann::json::parse(to_json(described.description).value()),
                    described.has_view);
    }
    next();
  }

  void next() {
    if (done_ < types_.size())
      return ask("describe", types_[done_], &OpenApiRequest::on_description);
    respond({200, document_.text(), "application/json"});
  }

  void respond(Response response) {
    if (const auto open = exchange_.lock()) open->respond(std::move(response));
  }

  std::weak_ptr<Exchange> exchange_;
  NodeAsks node_;
  OpenApiDocument document_;
  std::vector<std::string> types_;
  std::set<std::string> with_events_;
  std::size_t done_ = 0;
};

}  // namespace

void answer_openapi(Exchange& exchange, NodeAsks node, std::shared_ptr<const access::Rights> rights,
                    bool has_tokens) {
  std::make_shared<OpenApiRequest>(exchange, std::move(node),
                                   OpenApiDocument(std::move(rights), has_tokens))
      ->start();
}

}  // namespace shardbus::http
