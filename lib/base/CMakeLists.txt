shardbus_module(node HOT hash.cpp
                SOURCES errors.cpp
  block_cache.cpp model/behaviour.cpp model/features.cpp
                model/partition.cpp model/table.cpp model/text.cpp model/type_settings.cpp)
