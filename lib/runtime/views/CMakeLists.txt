shardbus_module(node SOURCES condition.cpp declared_view.cpp field_value.cpp json_reader.cpp
  json_writer.cpp query_cursor.cpp query_request.cpp query_runner.cpp row_sorter.cpp)
shardbus_module(node SOURCES index_plan.cpp index_search.cpp result_cache.cpp sorted_result.cpp
  view_index.cpp)
