#include "store/url.hpp"

#include <gmock/gmock.h>

namespace shardbus::store::test {
namespace {

TEST(StoreUrls, AreReadAsPeopleTypeThem) {
  for (const char* url : {"sqlite:/a/b.db", "sqlite:///a/b.db", "SQLite3: /a/b.db\r\n"}) {
    EXPECT_EQ(parse_store_url(url).target, "/a/b.db");
  }
  EXPECT_EQ(parse_store_url("sqlite://b.db").target, "b.db");
  for (const char* url : {"memory", "postgres://", "PostgreSQL://u@h/d", "sqlite:me@home:1.db",
                          "postgresql://[::1]:1,h:2/d?sslmode=require",
                          "postgresql:///d?host=/run/x&user=me@example"}) {
    EXPECT_EQ(check_store_url(url).message(), "ok");
    EXPECT_EQ(redact_store_url(url), url);
  }
}

TEST(StoreUrls, MV43_MissingMalformedAndVolatileOnesAreRefused) {
  for (const char* url : {"", "data.db", "mysql://h/d", "sqlite", "sqlite:", "sqlite://",
                          "sqlite::memory:", "sqlite:///:memory:", "sqlite:file:x",
                          "sqlite:x?mode=memory", "sqlite:a\nb", "postgresql", "postgresql:/h",
                          "postgresql://h:port/d", "postgresql://h:99999", "postgresql://h?no=1"}) {
    EXPECT_EQ(check_store_url(url).code(), Errc::invalid_argument) << url;
  }
  EXPECT_EQ(open_store({}, "shardbus").error().code(), Errc::invalid_argument);
}

TEST(StoreUrls, NeverShowAPassword) {
  EXPECT_EQ(redact_store_url("postgres://u:XX@h:1/d"), "postgres://u:***@h:1/d");
  for (const char* url :
       {"postgres://u:XX@XX@h/d", "postgres://u:XX/XX@h/d", "postgres://u:XX%XX@h/d",
        "postgres://u:XX?XX#XX@[h/d", "postgres://u:XX", "postgres:/u:XX@h", "u:XX://XX@h",
        "postgres://h/d?password=XX&XX", "postgres://h:1/d?p%61ssword=XX@XX", "u:XX@h",
        "postgres://u:XX@h?sslpassword=XX", "host=h PASSWORD = 'XX XX'", "mysql://u:XX@h",
        "jdbc:postgresql://u:XX@h", "postgres://u:XXpassword=XX@h",
        "postgres://h?password=XX@XX"}) {
    const std::string shown = redact_store_url(url) + check_store_url(url).text();
    EXPECT_EQ(shown.find("XX"), std::string::npos) << shown;
  }
}

}  // namespace
}  // namespace shardbus::store::test
