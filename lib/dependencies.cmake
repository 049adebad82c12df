# Third-party libraries of the parts that are switched on. Modules name them in DEPS.
# bin/lib/setup.sh installs the same packages.

include(${CMAKE_CURRENT_LIST_DIR}/cmake/require.cmake)

find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
  pkg_check_modules(libzmq QUIET libzmq)
else()
  shardbus_missing(pkg-config pkg-config)
endif()
if(NOT libzmq_FOUND)
  shardbus_missing(libzmq libzmq3-dev)
endif()
# By header: msgpack's CMake package has another name in each release, and asks for Boost.
shardbus_require_header(SHARDBUS_MSGPACK_INCLUDE_DIR msgpack.hpp msgpack-cxx libmsgpack-cxx-dev)
shardbus_require_header(SHARDBUS_CPPZMQ_INCLUDE_DIR zmq.hpp cppzmq cppzmq-dev)
shardbus_require_header(SHARDBUS_ROBIN_MAP_INCLUDE_DIR tsl/robin_set.h robin-map robin-map-dev)
shardbus_optional_library(SQLITE "the SQLite store" sqlite3 sqlite3.h libsqlite3-dev 3.31)
shardbus_optional_library(POSTGRESQL "the PostgreSQL store" libpq libpq-fe.h libpq-dev 12)
shardbus_optional_library(ZLIB "fast checksums" zlib zlib.h zlib1g-dev 1.2.9)
shardbus_optional_http()
shardbus_optional_toml()
if(SHARDBUS_BUILD_TOOLS OR SHARDBUS_BUILD_TESTS)
  shardbus_require_package(CLI11 libcli11-dev)
  shardbus_require_package(nlohmann_json nlohmann-json3-dev)
endif()
if(SHARDBUS_BUILD_TOOLS)
  shardbus_require_package(tomlplusplus libtomlplusplus-dev)
endif()
if(SHARDBUS_BUILD_TESTS)
  shardbus_require_package(GTest "libgtest-dev and libgmock-dev")
  shardbus_require_package(benchmark libbenchmark-dev)
  shardbus_require_package(rapidcheck librapidcheck-dev)
  shardbus_require_header(SHARDBUS_ASIO_INCLUDE_DIR asio.hpp asio libasio-dev)
endif()
shardbus_stop_if_missing()

shardbus_dependency(Threads::Threads PACKAGE Threads)
shardbus_dependency(PkgConfig::libzmq PC libzmq)
target_include_directories(shardbus_flags SYSTEM INTERFACE ${SHARDBUS_MSGPACK_INCLUDE_DIR}
                           ${SHARDBUS_CPPZMQ_INCLUDE_DIR} ${SHARDBUS_ROBIN_MAP_INCLUDE_DIR}
                           ${libzmq_INCLUDE_DIRS})
