// Stored data against a type that has changed.
#include "entities.hpp"
#include "release_0_2.hpp"
#include "shardbus/upgrade.hpp"

namespace shardbus::stored_test {

struct Renamed {
  int count = 0;
  MSGPACK_DEFINE_MAP(count)
  auto operator<=>(const Renamed&) const = default;
};
struct Longer {
  int qty = 0;
  int limit = 9;
  int uninitialised;
  MSGPACK_DEFINE_MAP(qty, limit, uninitialised)
};
template <class T>
struct Positional {
  int id = 0;
  T item;
  MSGPACK_DEFINE(id, item)
};
struct Shorter {
  int id = 0;
  MSGPACK_DEFINE(id)
};
template <class Base>
struct Derived : Base {
  MSGPACK_DEFINE_MAP(MSGPACK_BASE_MAP(Base))
};

TEST(ChangedType, ARenamedFieldIsRefusedInEveryContainer) {
  const Line line{7};
  EXPECT_THAT((misfit<std::map<int, Renamed>>(std::map<int, Line>{{3, line}})),
              HasSubstr("at [3]: shardbus::stored_test::Renamed has no field \"qty\""));
  for (const std::string& text :
       {misfit<std::set<Renamed>>(std::vector{line}), misfit<std::optional<Renamed>>(line),
        misfit<std::map<Renamed, int>>(std::map<Line, int>{{line, 1}}),
        misfit<std::pair<int, Renamed>>(std::pair(1, line)), misfit<std::unique_ptr<Renamed>>(line),
        misfit<Positional<Renamed>>(std::pair(1, line)),
        misfit<Derived<Renamed>>(Derived<Line>{line})})
    EXPECT_THAT(text, HasSubstr("\"qty\""));
}

TEST(ChangedType, NothingIsDroppedOrRounded) {
  EXPECT_THAT(misfit<Shorter>(std::pair(1, Line{})), HasSubstr("there are 2 items"));
  EXPECT_THAT(misfit<std::set<Line>>(std::vector<Line>(2)), HasSubstr("would merge"));
  EXPECT_THAT(misfit<std::chrono::seconds>(1500ms), HasSubstr("more precise"));
  for (const std::string& text :
       {misfit<float>(0.1), misfit<double>(INT64_MAX), misfit<bool>(5), misfit<int>(2.5),
        misfit<int>(INT64_MAX), misfit<int>(std::optional<int>()), misfit<std::string>(5)})
    EXPECT_THAT(text, HasSubstr("does not fit"));
}

TEST(ChangedType, AWiderTypeAndAnAddedFieldLoad) {
  EXPECT_EQ(misfit<double>(5) + misfit<std::optional<int>>(5) + misfit<float>(0.5), "");
  const Longer longer = *recovered<std::optional<Longer>>(stored(Line{7}).value()).value();
  EXPECT_EQ(std::tuple(longer.qty, longer.limit, longer.uninitialised), std::tuple(7, 9, 0));
  EXPECT_EQ(misfit<Positional<Renamed>>(Shorter{}), "");
  EXPECT_EQ(recovered<std::unique_ptr<Longer>>("\x80").value()->uninitialised, 0);
  std::vector<Longer> initial{{1, 100, 0}};
  detail::StoredData("\x91\x80", detail::Fit::stored).read(initial);
  EXPECT_EQ(initial[0].limit, 9);
}

template <class Saved, class Loaded = Saved>
struct Saving {
  [[nodiscard]] Saved save() const { return {}; }
  void load(Loaded /*value*/) {}
};

TEST(ChangedType, AHandoffDropsAFieldUnlessTheStateIsStrict) {
  const std::string line = stored(Line{7}).value();
  EXPECT_TRUE(make<Saving<Renamed>>()->load(line));
  EXPECT_FALSE(make<Saving<Renamed>>({.strict_state = true})->load(line));
}

TEST(ChangedType, LoadDoesNotNarrowWhatWasSaved) {
  const auto entity = make<Saving<std::int64_t, int>>();
  EXPECT_TRUE(entity->load(stored(5).value()));
  EXPECT_FALSE(entity->load(stored(INT64_MAX).value()));
  EXPECT_TRUE((make<Saving<int, unsigned>>()->load(stored(-1).value())));
}

TEST(ChangedType, AnUpgradeThatMisreadsTheOldFormFails) {
  const std::string line = stored(Line{7}).value();
  EXPECT_EQ(unpack_stored<Line>(line).value().qty, 7);
  EXPECT_FALSE(unpack_stored<Renamed>(line));
  EXPECT_FALSE(unpack_stored<Line>(detail::with_type_name("Refund", line)));
}

TEST(ChangedType, DataOfRelease02Loads) {
  const std::string bytes = release_0_2::fixture();
  EXPECT_TRUE(recovered<release_0_2::Order>(bytes).value() == release_0_2::sample());
  EXPECT_EQ(stored(release_0_2::sample()).value(), bytes);
}

}  // namespace shardbus::stored_test
