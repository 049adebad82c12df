shardbus_module(node SOURCES field_value.cpp json_reader.cpp json_writer.cpp
  query_request.cpp query_runner.cpp row_sorter.cpp)
