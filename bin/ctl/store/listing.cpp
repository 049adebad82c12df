#include "ctl/store/listing.hpp"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "ctl/store/render.hpp"

namespace shardbusctl {

// CLI11 would read -1 as the largest number and 010 as 8, which must not decide what is removed.
std::string as_record_number(std::string& text) {
  if (text.empty() || text.size() > 18 || text.find_first_not_of("0123456789") != std::string::npos)
    return "'" + text + "' is not a number of up to 18 digits";
  text = std::to_string(std::stoull(text));
  return "";
}

void add_source(CLI::App& command, StoreSource& source) {
  auto* url = command
                  .add_option_function<std::string>(
                      "--store", [&source](const std::string& text) { source.url = text; },
                      "Read this database directly instead of asking a node.")
                  ->type_name("URL");
  command.add_option("--cluster", source.cluster, "Whose data to read.")
      ->needs(url)
      ->capture_default_str();
}

void add_paging(CLI::App& command, Paging& given, const std::string& cursor) {
  command.add_option("--after", given.after, "Start after this " + cursor + ".")
      ->transform(CLI::Validator(&as_record_number, ""));
  command.add_option("--limit", given.limit, "Most records per page.")
      ->check(CLI::Range(1U, 1000U))
      ->capture_default_str();
  command.add_flag("--all", given.all)->description("Read all pages.");
}

void print_page(const Globals& globals, const StoreSource& source, const std::string& name,
                Json records, const Json& next) {
  const Json page = {{name, std::move(records)}, {"next", next}};
  print(globals, page, [&](const Json&) { return render_stored_records(page.at(name)); });
  if (page.at(name).empty()) hint_at_cluster(globals, source);
  if (!next.is_null() && !globals.json)
    print_progress("there are more: use --all, or --after " + next.dump());
}

}  // namespace shardbusctl
