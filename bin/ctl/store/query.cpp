// `query`.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>
#include <set>

#include "ctl/id_text.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/views.hpp"

namespace shardbusctl {
namespace {

struct QueryArguments {
  std::string type;
  std::vector<std::string> where;
  shardbus::ViewQuery query;
  std::uint64_t limit = UINT64_MAX;
};

shardbus::ViewCondition parse_view_condition(const std::string& text) {
  const std::size_t at = std::min(text.find_first_of("=!<>"), text.size());
  const std::string sign = text.substr(at, text.find_first_not_of("=!<>", at) - at);
  if (at == 0 || !std::set<std::string>{"=", "!=", "<", "<=", ">", ">="}.contains(sign))
    fail(Exit::usage,
         "--where " + text + " is no condition; write FIELD=VALUE, or use !=, <, <=, > or >=");
  const std::string value = CLI::detail::trim_copy(text.substr(at + sign.size()));
  shardbus::ViewCondition condition(CLI::detail::trim_copy(text.substr(0, at)), sign, value);
  if (const auto packed = json_to_msgpack(value); packed && !value.empty()) {
    condition.value = *packed;
  } else if (value.find_first_of("=<>", CLI::detail::to_lower(value).find(" and ")) !=
             std::string::npos) {
    fail(Exit::usage,
         "--where " + text + " has two conditions; repeat --where, or quote the value as JSON");
  }
  return condition;
}

void print_views(const Globals& globals, QueryArguments given) {
  for (const std::string& text : given.where)
    given.query.where.push_back(parse_view_condition(text));
  given.query.page_size = static_cast<std::uint32_t>(std::min<std::uint64_t>(given.limit, 1000));
  const Session session(globals);
  std::string text = globals.json ? R"({"rows":[)" : "";
  std::uint64_t count = 0;
  for (const auto& row : session.query(given.type, given.query)) {
    if (!row) fail(row.error());
    const auto view = msgpack_to_json(row->view);
    if (!view) fail(view.error());
    if (globals.json && count > 0) text += ',';
    text += globals.json ? Json{{"id", id_json(row->id)}, {"view", *view}}.dump()
                         : shell_word(row->id) + "\t" + printable(view->dump()) + "\n";
    if (text.size() >= 4096) print_text(std::exchange(text, {}));
    if (++count == given.limit) break;
  }
  print_text(globals.json ? text + "]}\n" : text);
}

}  // namespace

void add_query(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<QueryArguments>();
  CLI::App& command = add_command(app, "query", "The stored views of a type's entities.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command
      .add_option("--where", given->where,
                  "FIELD=VALUE, or != < <= > >=. VALUE is JSON, or else text. Repeatable.")
      ->allow_extra_args(false);
  command.add_option("--order-by", given->query.order_by, "Sort by this field instead of the id.");
  command.add_flag("--descending", given->query.descending)->description("Reverse the order.");
  command.add_option("--limit", given->limit, "Stop after this many rows.")
      ->check(CLI::Range(1, 1'000'000'000));
  command.callback([&globals, given] { print_views(globals, *given); });
}

}  // namespace shardbusctl
