// `query_store`: stored records as the maps of PROTOCOL.md "Administration".
#include <algorithm>

#include "base/model/subscription.hpp"
#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"
#include "shardbus/store.hpp"
#include "wire/patch.hpp"

namespace shardbus {
namespace {

constexpr std::uint32_t kStorePageMax = 1000;

struct StoreQuery {
  std::string type;
  std::string id;
  std::uint64_t after = 0;
  std::uint64_t to = 0;
  std::uint32_t limit = kStorePageMax;
  std::vector<std::uint64_t> numbers;
  bool payloads = true;
  MSGPACK_DEFINE_MAP(type, id, after, to, limit, numbers, payloads)
};

class StoreRecordWriter {
 public:
  [[nodiscard]] std::string result() const { return std::string(out_.result()); }

  void write(const store::Description& about, const store::Health& health,
             const store::Timeline& timeline) {
    out_.map(11);
    out_.entry("kind", about.kind);
    out_.entry("location", about.location);
    out_.entry("identity", about.identity);
    out_.entry("schema", about.schema);
    out_.entry("shared", about.shared);
    out_.entry("available", health.available);
    out_.entry("last_error", health.last_error);
    out_.entry("connections", health.connections);
    out_.entry("queued", health.queued);
    out_.entry("timeline", timeline.number);
    out_.entry("rolled_back", health.rolled_back);
  }

  void write(const store::TypeSummary& type) {
    out_.map(10);
    out_.entry("type", type.type);
    out_.entry("entities", type.entities);
    out_.entry("events", type.events);
    out_.entry("operations", type.operations);
    out_.entry("outbox", type.outbox);
    out_.entry("reminders", type.reminders);
    out_.entry("dead_letters", type.dead_letters);
    out_.entry("remembered", type.remembered);
    out_.entry("leases", type.leases);
    out_.entry("highest_epoch", type.highest_epoch);
  }

  void write(const store::StoredEntity& entity) {
    out_.map(9);
    out_.entry("revision", entity.revision);
    out_.entry("epoch", entity.epoch);
    out_.entry("has_state", entity.state.data != nullptr);
    out_.entry("state_revision", entity.state.revision);
    out_.entry("state_version", entity.state.version);
    bytes("state", entity.state.data != nullptr ? *entity.state.data : std::string_view());
    out_.value("events");
    write(entity.events);
    out_.value("outbox");
    write(entity.outbox);
    out_.value("reminders");
    std::vector<store::Reminder> reminders = entity.reminders;
    std::erase_if(reminders, is_position_row);
    write(reminders);
  }

  void write(const store::Event& event) {
    out_.map(5);
    out_.entry("revision", event.revision);
    out_.entry("version", event.version);
    out_.entry("epoch", event.epoch);
    out_.entry("time_ms", event.time_ms);
    bytes("event", event.data);
  }

  void write(const store::Reminder& reminder) {
    out_.map(5);
    bytes("name", reminder.name);
    out_.entry("due_ms", reminder.due_ms);
    out_.entry("period_ms", reminder.period_ms);
    out_.entry("method", reminder.method);
    bytes("payload", reminder.payload);
  }

  void write(const store::OutboxMessage& message) {
    out_.map(kMessageEntries);
    entries(message);
  }

  void write(const store::DeadLetter& letter) {
    out_.map(kMessageEntries + 6);
    out_.entry("number", letter.number);
    out_.entry("time_ms", letter.time_ms);
    out_.entry("sender_type", letter.sender_type);
    bytes("sender_id", letter.sender_id);
    entries(letter.message);
    out_.entry("error", error_info(letter.code).name);
    bytes("text", letter.text);
  }

  void write(std::uint64_t count) { out_.value(count); }

  template <class Record>
  void write(const std::vector<Record>& records) {
    out_.array(records.size());
    for (const Record& record : records) write(record);
  }

 private:
  static constexpr std::size_t kMessageEntries = 7;

  void entries(const store::OutboxMessage& message) {
    out_.entry("sequence", message.sequence);
    out_.entry("created_ms", message.created_ms);
    out_.entry("type", message.type);
    bytes("id", message.id);
    out_.entry("method", message.method);
    bytes("headers", message.headers);
    bytes("payload", message.payload);
  }

  void bytes(std::string_view key, std::string_view value) {
    out_.value(key);
    out_.bytes(value.empty() ? "" : value);
  }

  runtime::AdminWriter out_;
};

template <class... Records>
std::string pack_records(const Records&... records) {
  StoreRecordWriter writer;
  writer.write(records...);
  return writer.result();
}

template <class T>
Store::Done<T> then_pack(Store::Done<std::string> done) {
  return [done = std::move(done)](const Result<T>& result) mutable {
    if (!result) return done(result.error());
    done(pack_records(*result));
  };
}

void query_entity(Store& store, const StoreQuery& query, Store::Done<std::string> done) {
  store.load({{query.type, query.id}}, [limit = query.limit, done = std::move(done)](
                                           Result<std::vector<store::StoredEntity>> found) mutable {
    if (!found) return done(found.error());
    store::StoredEntity& entity = found->front();
    wire::merge_stored_patches(entity);
    if (!entity.fault) return done(entity.fault);
    entity.events.resize(std::min<std::size_t>(entity.events.size(), limit));
    done(pack_records(entity));
  });
}

Store::Done<std::vector<store::DeadLetter>> then_pack_letters(bool payloads,
                                                              Store::Done<std::string> done) {
  return [payloads, done = std::move(done)](Result<std::vector<store::DeadLetter>> page) mutable {
    if (!page) return done(page.error());
    if (!payloads) {
      for (store::DeadLetter& letter : *page) letter.message.payload.clear();
    }
    done(pack_records(*page));
  };
}

Status check_store_query(const StoreQuery& query) {
  if (query.limit == 0 || query.limit > kStorePageMax)
    return {Errc::invalid_argument,
            "limit is " + std::to_string(query.limit) + "; allowed: 1 to 1000"};
  if (query.type.size() > 64 || query.id.size() > 256)
    return {Errc::invalid_argument, "a type has at most 64 bytes, and an id at most 256"};
  if (query.numbers.size() > kStorePageMax || (!query.numbers.empty() && query.to != 0))
    return {Errc::invalid_argument, "give either `to`, or at most 1000 `numbers`"};
  return {};
}

}  // namespace

void query_store(Store& store, std::string_view method, std::string_view payload,
                 Store::Done<std::string> done) {
  const auto query = unpack<StoreQuery>(payload);
  if (!query) return done(query.error());
  if (const Status valid = check_store_query(*query); !valid) return done(valid);
  // SQL integers are signed.
  const std::uint64_t after = std::min<std::uint64_t>(query->after, INT64_MAX);
  const std::uint64_t to = std::min<std::uint64_t>(query->to, INT64_MAX);
  if (method == "store_status") {
    done(pack_records(store.describe(), store.health(), store.timeline()));
  } else if (method == "store_types") {
    store.summarize(then_pack<std::vector<store::TypeSummary>>(std::move(done)));
  } else if (method == "store_state") {
    query_entity(store, *query, std::move(done));
  } else if (method == "store_events") {
    store.events({query->type, query->id}, after, query->limit,
                 then_pack<std::vector<store::Event>>(std::move(done)));
  } else if (method == "store_dead_letters") {
    store.dead_letters(after, query->limit, then_pack_letters(query->payloads, std::move(done)));
  } else if (method == "store_remove_dead_letters" && !query->numbers.empty()) {
    auto* const remover = dynamic_cast<DeadLetterRemover*>(&store);
    if (remover == nullptr)
      return done(Status(
          Errc::invalid_argument,
          "this store removes dead letters only up to a number; make it a DeadLetterRemover"));
    remover->remove_listed_dead_letters(query->numbers, then_pack<std::uint64_t>(std::move(done)));
  } else if (method == "store_remove_dead_letters") {
    store.remove_dead_letters(to, then_pack<std::uint64_t>(std::move(done)));
  } else {
    done(Status(Errc::no_such_method,
                "the store has store_status, store_types, store_state, store_events, "
                "store_dead_letters and store_remove_dead_letters"));
  }
}

}  // namespace shardbus
