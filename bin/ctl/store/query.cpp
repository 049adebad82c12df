// `query`.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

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
  bool explain = false;
};

shardbus::ViewCondition parse_view_condition(const std::string& text) {
  const auto parts = shardbus::detail::split_condition(text);
  if (!parts) fail(Exit::usage, "--where " + text + " is no condition: " + parts.error().text());
  shardbus::ViewCondition condition(std::string(parts->field), std::string(parts->op),
                                    parts->value);
  if (const auto packed = json_to_msgpack(parts->value); packed && !parts->value.empty())
    condition.value = *packed;
  return condition;
}

std::string render_explanation(const Json& plan) {
  const bool ordered = plan.at("ordered");
  if (plan.at("index").is_null()) {
    return "index: none, because " + plan.at("reason").get<std::string>() + "\n" +
           (ordered ? "The views are read by id until the page is full.\n"
                    : "All views of the type are read and sorted.\n");
  }
  std::string fields;
  for (const Json& name : plan.at("index"))
    fields += (fields.empty() ? "" : ", ") + name.get<std::string>();
  return "index: (" + fields + ")\nThe first page reads " + plan.at("entries").dump() +
         (ordered ? " entries, in the order of the result.\n" : " entries, and sorts them.\n");
}

void print_explanation(Session& session, const QueryArguments& given) {
  shardbus::ViewQuery query = given.query;
  if (given.limit < query.page_size) query.page_size = static_cast<std::uint32_t>(given.limit);
  const std::string payload = shardbus::detail::query_payload(given.type, query, true);
  print(session.globals(),
        session.ask({kNodeType, "", "query", payload}, session.globals().timeout),
        render_explanation);
}

void print_views(const Globals& globals, QueryArguments given) {
  for (const std::string& text : given.where)
    given.query.where.push_back(parse_view_condition(text));
  Session session(globals);
  if (given.explain) return print_explanation(session, given);
  std::string text = globals.json ? R"({"rows":[)" : "";
  std::uint64_t count = 0;
  for (const auto& row : session.query(given.type, given.query).limit(given.limit)) {
    if (!row) fail(row.error());
    const auto view = msgpack_to_json(row->view);
    if (!view) fail(view.error());
    if (globals.json && count > 0) text += ',';
    text += globals.json ? Json{{"id", id_json(row->id)}, {"view", *view}}.dump()
                         : shell_word(row->id) + "\t" + printable(view->dump()) + "\n";
    if (text.size() >= 4096) print_text(std::exchange(text, {}));
    ++count;
  }
  print_text(globals.json ? text + "]}\n" : text);
}

}  // namespace

void add_query(CLI::App& app, const Globals& globals) {
  auto given = std::make_shared<QueryArguments>();
  CLI::App& command = add_command(app, "query", "The stored views of a type's entities.");
  command.add_option("TYPE", given->type, "Entity type.")->required();
  command
      .add_option(
          "--where", given->where,
          "FIELD=VALUE, or != < <= > >= in contains starts_with. VALUE is JSON, or else text. "
          "Repeatable.")
      ->allow_extra_args(false);
  command.add_option("--order-by", given->query.order_by, "Sort by this field instead of the id.");
  command.add_flag("--descending", given->query.descending)->description("Reverse the order.");
  command.add_option("--limit", given->limit, "Stop after this many rows.")
      ->check(CLI::Range(1, 1'000'000'000));
  command.add_flag("--explain", given->explain)
      ->description("Say which index is used, instead of printing rows.");
  command.callback([&globals, given] { print_views(globals, *given); });
}

}  // namespace shardbusctl
