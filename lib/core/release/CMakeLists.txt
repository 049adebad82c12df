shardbus_module(release SOURCES choice.cpp description.cpp description_cache.cpp differences.cpp
  from_json.cpp gaps.cpp handover.cpp history.cpp narrowing.cpp outdated_views.cpp shape.cpp
  subscriptions.cpp unset_fields.cpp unfixed_fields.cpp view_fields.cpp)
