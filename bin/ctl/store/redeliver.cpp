#include "ctl/store/redeliver.hpp"

#include <nlohmann/json.hpp>
#include "ctl/store/reader.hpp"

namespace shardbusctl {

namespace {

struct StoredLetter {
  std::uint64_t number = 0;
  std::int64_t time_ms = 0;
  std::string type, id, method, payload;
  MSGPACK_DEFINE_MAP(number, time_ms, type, id, method, payload)
};

}  // namespace

void redeliver(const Globals& globals, std::uint64_t number, std::string operation) {
  const Json query = {{"after", number == 0 ? 0 : number - 1}, {"limit", 1}};
  const auto bytes = StoreReader(globals, {}).try_bytes("store_dead_letters", query);
  if (!bytes) fail(bytes.error());
  const auto page = shardbus::unpack<std::vector<StoredLetter>>(*bytes);
  if (!page) fail(page.error());
  const std::string name = std::to_string(number);
  if (page->empty() || page->front().number != number)
    fail(Exit::failed, "there is no dead letter " + name + "; `dead-letters` lists them");
  const StoredLetter& letter = page->front();
  if (operation.empty()) operation = "dead-letter-" + name + "-" + std::to_string(letter.time_ms);
  Session session(globals);
  session.use_operation(operation);
  const auto reply = session.ask_bytes({letter.type, letter.id, letter.method, letter.payload});
  if (!reply && reply.error().code() != shardbus::Errc::no_reply) fail(reply.error());
  print(globals, {{"redelivered", number}},
        [&](const Json&) { return "redelivered " + name + "\n"; });
}

}  // namespace shardbusctl
