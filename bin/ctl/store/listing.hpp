// The options and output that the lists of stored records share.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/store/reader.hpp"

namespace shardbusctl {

struct Paging {
  std::uint64_t after = 0;
  std::uint32_t limit = 1000;
  bool all = false;
};

// A CLI11 validator for revisions and the numbers of dead letters.
std::string as_record_number(std::string& text);
void add_source(CLI::App& command, StoreSource& source);
void add_paging(CLI::App& command, Paging& given, const std::string& cursor);
// `next` is the --after of the next page, or null.
void print_page(const Globals& globals, const StoreSource& source, const std::string& name,
                Json records, const Json& next);

}  // namespace shardbusctl
