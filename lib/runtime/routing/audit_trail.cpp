#include "runtime/routing/audit_trail.hpp"

#include <utility>

#include "shardbus/codec.hpp"

namespace shardbus::runtime {
namespace {

// What the audited methods read. Showing the payload itself would let padding push these out.
struct AuditedArguments {
  // Of any type, because each method ignores the fields of the others.
  msgpack::object order, node, type, id, plan, actor, shard, to, numbers;
  msgpack::object action, receiver, source, revision, notice;
  MSGPACK_DEFINE_MAP(order, node, type, id, plan, actor, shard, to, numbers, action, receiver,
                     source, revision, notice)
};

std::string audited_value(const msgpack::object& field) {
  using namespace msgpack::type;
  if (field.type == STR || field.type == BIN) return field.as<std::string>();
  if (field.type == POSITIVE_INTEGER) return std::to_string(field.as<std::uint64_t>());
  if (field.type == ARRAY && field.via.array.size > 0) {
    const auto [size, items] = field.via.array;
    const auto number = [](const msgpack::object& item) {
      return item.type == POSITIVE_INTEGER ? std::to_string(item.via.u64) : "?";
    };
    return number(items[0]) + ".." + number(items[size - 1]) + "(" + std::to_string(size) + ")";
  }
  return field.type == FLOAT32 || field.type == FLOAT64 ? std::to_string(field.as<double>()) : "";
}

std::string audited_arguments(std::string_view method, std::string_view payload) {
  constexpr std::size_t kValueBytesMax = 120;
  const Result<AuditedArguments> given = unpack<AuditedArguments>(payload);
  if (!given) return "(unreadable)";
  std::string text;
  const auto add = [&text](const char* name, const msgpack::object& field) {
    const std::string value = audited_value(field).substr(0, kValueBytesMax);
    if (!value.empty()) text += (text.empty() ? "" : " ") + std::string(name) + "=" + value;
  };
  if (method == "change_subscription") {
    add("change", given->action);
    add("receiver", given->receiver);
    add("source", given->source);
    add("revision", given->revision);
    add("notice", given->notice);
  } else {
    add("order", given->order);
    add("node", given->node);
    add("type", given->type);
    add("shard", given->shard);
    add("to", given->to);
    add("numbers", given->numbers);
    add("plan", given->plan);
  }
  add("id", given->id);
  add("actor", given->actor);
  return text;
}

AuditRecord audit_record(const FrontSession* session, const wire::Message& message) {
  AuditRecord record;
  record.client = session == nullptr ? "(local)" : "(anonymous)";
  if (session != nullptr && session->rights != nullptr) {
    record.client = session->rights->name;
    record.key = session->key;
  }
  record.action = message.method;
  record.target = message.id;
  record.arguments = audited_arguments(message.method, message.payload);
  return record;
}

}  // namespace

void audit_request(DataContext& context, Sessions& sessions, const wire::Message& message,
                   AskOrigin& origin) {
  AuditRecord record = audit_record(sessions.find(origin.session), message);
  record.outcome = "requested";
  record.serial = context.config.audit(record);
  ReplyCallback answer = std::move(origin.callback);
  if (origin.session != 0) {
    answer = [&sessions, number = std::exchange(origin.session, 0), opaque = origin.opaque](
                 const ReplyView& reply) { sessions.answer(number, opaque, reply); };
  }
  origin.callback = [&context, record, answer = std::move(answer)](const ReplyView& reply) mutable {
    record.outcome = reply.ok() ? "ok" : error_info(reply.error).name;
    context.config.audit(record);
    answer(reply);
  };
}

void audit_denial(DataContext& context, const FrontSession& session, const wire::Message& message) {
  AuditRecord record = audit_record(&session, message);
  record.outcome = error_info(Errc::not_authorised).name;
  context.config.audit(record);
}

}  // namespace shardbus::runtime
