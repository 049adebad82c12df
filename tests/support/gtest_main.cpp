// The main function of the GoogleTest programs. Several labels share a program, so --label=NAME
// runs only the cases whose files are in the folder tests/NAME.
#include <gtest/gtest.h>

#include <iostream>
#include <string>
#include <string_view>

namespace {

void leave_out_other_labels(std::string_view label) {
  const std::string folder = "tests/" + std::string(label) + "/";
  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      if (std::string_view(test.file()).find(folder) != std::string_view::npos) continue;
      filter.append(":").append(suite.name()).append(".").append(test.name());
    }
  }
  GTEST_FLAG_SET(filter, filter);
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  constexpr std::string_view kLabel = "--label=";
  const std::string_view argument = argc > 1 ? argv[1] : "";
  if (!argument.starts_with(kLabel)) return RUN_ALL_TESTS();
  leave_out_other_labels(argument.substr(kLabel.size()));
  const int result = RUN_ALL_TESTS();
  if (testing::UnitTest::GetInstance()->test_to_run_count() > 0) return result;
  std::cerr << "no case matches " << argument << "; check the label and the filter\n";
  return 1;
}
