// `entities --stored`.
#include <nlohmann/json.hpp>

#include "ctl/id_text.hpp"
#include "ctl/store/views.hpp"

namespace shardbusctl {
namespace {

struct StoredIdsRequest {
  std::string type;
  std::optional<std::string> after;
  std::uint32_t limit;
  MSGPACK_DEFINE_MAP(type, after, limit)
};

}  // namespace

StoredIds read_stored_ids(Session& session, const std::string& type,
                          std::optional<std::string> after, std::uint32_t limit) {
  for (StoredIdsRequest request{type, std::move(after), limit};;) {
    const auto reply = session.ask_bytes({kNodeType, "", "stored_ids", shardbus::pack(request)});
    if (!reply && reply.error().code() == shardbus::Errc::no_such_method)
      fail({shardbus::Errc::version_mismatch, "the node cannot list stored ids; upgrade it"});
    if (!reply) fail(reply.error());
    auto page = shardbus::unpack<StoredIds>(*reply);
    if (!page) fail(page.error());
    if (!page->ids.empty() || !page->next) return std::move(*page);
    request.after = page->next;
  }
}

void print_stored_ids(Session& session, const std::string& type, std::optional<std::string> after,
                      std::uint32_t limit, bool all) {
  const bool json = session.globals().json;
  std::string text = json ? R"({"entities":[)" : "ID\n";
  const char* separator = "";
  do {
    const StoredIds page = read_stored_ids(session, type, after, limit);
    for (const std::string& id : page.ids) {
      if (json) text += std::exchange(separator, ",");
      text += json ? Json{{"id", id_json(id)}}.dump() : shell_word(id) + "\n";
    }
    print_text(std::exchange(text, {}));
    after = page.next;
  } while (all && after);
  if (json) return print_text("],\"next\":" + (after ? id_json(*after) : Json()).dump() + "}\n");
  if (after) print_progress("there are more: use --all, or --after " + shell_word(*after));
}

}  // namespace shardbusctl
