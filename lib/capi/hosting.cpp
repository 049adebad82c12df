#include "capi/hosting.hpp"

#include <stdexcept>
#include <utility>
#include "shardbus/port_wait.hpp"

namespace shardbus::capi {
namespace {

Status status_of(shardbus_errc code, const shardbus_context& context) {
  const bool valid = code >= 0 && code <= UINT16_MAX;
  return {valid ? static_cast<Errc>(code) : Errc::handler_failed, context.failure};
}

// The runtime learns of a failed handler or hook by an exception. It starts after the C frames
// have returned.
void throw_failure(const Status& status) {
  if (status.ok()) return;
  const bool plain = status.code() == Errc::handler_failed && !status.text().empty();
  throw std::runtime_error(plain ? status.text() : status.message());
}

bool refuses_message(Errc code) {
  return code == Errc::no_such_method || code == Errc::decode_failed ||
         code == Errc::invalid_argument || code == Errc::not_authorised ||
         code == Errc::revision_conflict || code == Errc::rejected;
}

class CallbackEntity final : public Entity {
 public:
  CallbackEntity(std::shared_ptr<const shardbus_entity_type> type, const Context& entity)
      : type_(std::move(type)), self_(type_->user) {
    if (type_->create == nullptr) return;
    shardbus_context context{&entity};
    self_ = nullptr;
    throw_failure(status_of(type_->create(type_->user, &context, &self_), context));
  }
  ~CallbackEntity() override {
    if (type_->create != nullptr && type_->destroy != nullptr) type_->destroy(self_);
  }
  CallbackEntity(const CallbackEntity&) = delete;
  CallbackEntity& operator=(const CallbackEntity&) = delete;

  void handle(Delivery& delivery) override {
    const std::string method(delivery.method);
    shardbus_context context{delivery.context, &delivery.port};
    // With a zero byte inside, C would see another method than the access rules did.
    const Status status =
        method.find('\0') != std::string::npos
            ? Status(Errc::no_such_method)
            : status_of(type_->handle(self_, &context, method.c_str(), bytes_of(delivery.payload)),
                        context);
    if (status.code() == Errc::rejected && !context.details.empty())
      return (void)delivery.port.answer({Errc::rejected, context.failure, context.details});
    if (refuses_message(status.code())) {
      const bool names_method = status.code() == Errc::no_such_method && status.text().empty();
      (void)delivery.port.fail(status.code(), names_method ? method : status.text());
      return;
    }
    throw_failure(status);
    if (context.port_kept) return;
    (void)delivery.port.answer({Errc::ok, {}, context.result ? *context.result : pack_nothing()});
  }

  bool save(std::string& state) override {
    if (type_->save == nullptr) return false;
    shardbus_context context;
    throw_failure(status_of(type_->save(self_, &context), context));
    if (!context.result) throw std::runtime_error("save did not call shardbus_set_result");
    state = std::move(*context.result);
    return true;
  }

  Status load(std::string_view state) override {
    if (type_->load == nullptr) return Entity::load(state);
    shardbus_context context;
    return status_of(type_->load(self_, &context, bytes_of(state)), context);
  }

  Status apply_stored_event(std::string_view event) override {
    if (type_->apply == nullptr) return Entity::apply_stored_event(event);
    shardbus_context context;
    return status_of(type_->apply(self_, &context, bytes_of(event)), context);
  }

  std::string packed_view() override {
    shardbus_context context;
    if (type_->view != nullptr) throw_failure(status_of(type_->view(self_, &context), context));
    return context.result ? std::move(*context.result) : Entity::packed_view();
  }

  Task<> run_activation_hook(Context& entity) override {
    shardbus_context context{&entity};
    if (type_->on_activate != nullptr)
      throw_failure(status_of(type_->on_activate(self_, &context), context));
    return Entity::run_activation_hook(entity);
  }

  Task<> run_deactivation_hook(Context& entity, StopReason reason) override {
    shardbus_context context{&entity};
    if (type_->on_deactivate != nullptr) {
      const shardbus_errc code = type_->on_deactivate(self_, &context, static_cast<int>(reason));
      throw_failure(status_of(code, context));
    }
    return Entity::run_deactivation_hook(entity, reason);
  }

 private:
  std::shared_ptr<const shardbus_entity_type> type_;
  void* self_;
};

}  // namespace

EntityType entity_type_of(const shardbus_entity_type* given) {
  const shardbus_entity_type callbacks =
      read_sized(given, "type", offsetof(shardbus_entity_type, read_only_methods));
  required(callbacks.handle, "type.handle");
  if ((callbacks.save == nullptr) != (callbacks.load == nullptr))
    refuse("type", "has only one of save and load; give both or neither");
  if (callbacks.persistence > shardbus_persist_events)
    refuse("type.persistence", "is " + std::to_string(callbacks.persistence) + "; allowed: 0 to 2");
  EntityType type{required(callbacks.name, "type.name"),
                  {},
                  [shared = std::make_shared<const shardbus_entity_type>(callbacks)](
                      const Context& context) -> std::unique_ptr<Entity> {
                    return std::make_unique<CallbackEntity>(shared, context);
                  }};
  type.hooks = callbacks.on_activate != nullptr || callbacks.on_deactivate != nullptr;
  type.saves = callbacks.save != nullptr;
  type.applies = callbacks.apply != nullptr;
  for (const auto* name = callbacks.read_only_methods; name != nullptr && *name != nullptr; ++name)
    type.methods.push_back({*name, MethodAccess::read_only});
  TypeOptions& options = type.options;
  options.view = callbacks.view != nullptr;
  options.persistence = static_cast<Persistence>(callbacks.persistence);
  set_given(options.shard_count, callbacks.shard_count);
  set_given(options.durability.version, callbacks.version);
  set_given(options.durability.snapshot_every, callbacks.snapshot_every);
  if (!type.saves && type.applies) options.durability.snapshot_every = 0;
  set_given(options.lifecycle.idle_timeout, callbacks.idle_timeout_ms);
  set_given(options.lifecycle.max_active, callbacks.max_active);
  if (callbacks.port_wait_ms == 0) return type;
  const std::chrono::milliseconds wait(callbacks.port_wait_ms == -1 ? 0 : callbacks.port_wait_ms);
  return with_port_wait(std::move(type), wait);
}

}  // namespace shardbus::capi
