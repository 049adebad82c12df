# The programs: shardbusd, shardbusctl, and what bin/quickstart drives. They use the public headers
# and link the shared library, as a user's program does. Of lib they may include only os.

# shardbus_tool_library(<target> <source> ...): part of the programs that tests can link, too.
function(shardbus_tool_library target)
  add_library(${target} STATIC ${ARGN})
  shardbus_unity(${target})
  target_include_directories(${target} PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}
                             ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/lib)
  target_link_libraries(${target} PUBLIC shardbus_flags CLI11::CLI11 nlohmann_json::nlohmann_json)
endfunction()

# First, because it takes longest to compile and Ninja follows this order.
add_executable(shardbusctl shardbusctl.cpp ctl/commands.cpp ctl/coordinator.cpp ctl/operate.cpp
               ctl/partitions.cpp ctl/shard_argument.cpp ctl/store/query.cpp ctl/store/reindex.cpp
               ctl/store/follow.cpp ctl/store/queues.cpp ctl/store/stored_ids.cpp
               ctl/store/subscriptions.cpp ctl/watch.cpp
               ctl/move_watch.cpp ctl/traffic.cpp ctl/key_files.cpp ctl/keygen.cpp
               ctl/command_groups.cpp ctl/status.cpp ctl/workers/command.cpp ctl/bench/curve.cpp
               ctl/inspect.cpp ctl/session.cpp ctl/bench/io.cpp ctl/bench/io_python.cpp
               ctl/ask_members.cpp ctl/latency.cpp
               ctl/bench/bench.cpp ctl/bench/clients.cpp ctl/bench/cluster_processes.cpp
               ctl/bench/daemons.cpp ctl/bench/driver.cpp ctl/bench/failover.cpp
               ctl/bench/figures.cpp ctl/bench/floor.cpp ctl/bench/frozen_clients.cpp
               ctl/bench/gossip.cpp ctl/bench/handoff.cpp ctl/bench/latency.cpp
               ctl/bench/memory.cpp ctl/bench/neighbours.cpp ctl/bench/progress.cpp
               ctl/bench/throughput.cpp ctl/bench/throughput_options.cpp
               ctl/bench/durable/audit.cpp ctl/bench/durable/command.cpp
               ctl/store/commands.cpp ctl/store/reader.cpp ctl/store/listing.cpp
               ctl/dead_letters/bulk.cpp ctl/dead_letters/command.cpp
               ctl/dead_letters/redelivery.cpp ctl/dead_letters/selection.cpp
               ctl/store/render.cpp ctl/store/backup.cpp ctl/store/repair.cpp
               ctl/store/archive_input.cpp ctl/store/backup_folder.cpp ctl/store/catalogue.cpp
               ctl/spread.cpp ctl/keys/command.cpp ctl/bench/hotkey/command.cpp
               ctl/databases/commands.cpp ctl/databases/report.cpp ctl/databases/plan.cpp
               ctl/confirmation.cpp ctl/releases/check.cpp ctl/releases/commands.cpp
               ctl/releases/description_file.cpp ctl/releases/retire.cpp ctl/releases/survey.cpp)
target_link_libraries(shardbusctl PRIVATE shardbus_bench_nodes shardbus_load shardbus_render)

# Code that runs once per message, in a broker or a benchmark, is fully optimised.
shardbus_tool_library(shardbus_tools common/duration.cpp
                      common/process.cpp common/secrets.cpp common/words.cpp
                      $<TARGET_OBJECTS:shardbus_os>)
shardbus_tool_library(shardbus_builtin_types daemon/builtin_types.cpp daemon/topic.cpp)
shardbus_tool_library(shardbus_load ctl/bench/blocking_sender.cpp ctl/bench/callback_sender.cpp
                      ctl/bench/entities.cpp ctl/bench/flow.cpp ctl/bench/ledger.cpp
                      ctl/bench/paced_sender.cpp ctl/bench/sender.cpp ctl/bench/durable/load.cpp
                      demo/ledger.cpp demo/readings.cpp demo/workload.cpp)
target_link_libraries(shardbus_load PRIVATE shardbus_tools)
shardbus_tool_library(shardbus_bench_nodes ctl/bench/cluster_in_process.cpp
                      ctl/bench/handoff_cluster.cpp ctl/bench/io_load.cpp
                      ctl/bench/hotkey/open_load.cpp ctl/bench/hotkey/rebuilds.cpp
                      ctl/keys/key_column.cpp ctl/text_lines.cpp ctl/keys/key_sample.cpp
                      ctl/keys/table_signs.cpp)
shardbus_tool_library(shardbus_render ctl/id_text.cpp ctl/payload_json.cpp ctl/render.cpp
                      ctl/render_moves.cpp ctl/render_traffic.cpp ctl/plan_load.cpp
                      ctl/problems.cpp ctl/workers/report.cpp ctl/releases/render.cpp
                      ctl/releases/report.cpp)

shardbus_tool_library(shardbus_config daemon/address_checks.cpp daemon/command_line.cpp
                      daemon/config.cpp daemon/config_file.cpp daemon/log.cpp daemon/options.cpp
                      daemon/http_options.cpp daemon/store_options.cpp daemon/audit_log.cpp
                      daemon/security_options.cpp daemon/token_file.cpp daemon/gateway.cpp
                      daemon/otel_environment.cpp daemon/pubsub_options.cpp common/address.cpp)
target_link_libraries(shardbus_config PUBLIC shardbus_tools PRIVATE tomlplusplus::tomlplusplus)
if(TARGET shardbus::http)
  target_link_libraries(shardbus_config PUBLIC shardbus::http)
  target_compile_definitions(shardbus_config PUBLIC SHARDBUS_WITH_HTTP)
endif()

add_executable(shardbusd shardbusd.cpp daemon/accept.cpp daemon/observability.cpp
               daemon/hangups.cpp daemon/lifecycle.cpp daemon/readiness.cpp daemon/reload.cpp
               daemon/resources.cpp daemon/service_manager.cpp daemon/signals.cpp)
target_link_libraries(shardbusd PRIVATE shardbus_builtin_types shardbus_config)
target_link_options(shardbusd PRIVATE -Wl,--export-dynamic-symbol=accept4)

# The baselines of `bench durable` use the databases' own libraries.
foreach(driver IN ITEMS postgresql sqlite)
  string(TOUPPER ${driver} name)
  if(SHARDBUS_${name}_TARGET)
    target_sources(shardbusctl PRIVATE ctl/bench/durable/${driver}.cpp)
    target_link_libraries(shardbusctl PRIVATE ${SHARDBUS_${name}_TARGET})
    target_compile_definitions(shardbusctl PRIVATE SHARDBUS_WITH_${name})
  endif()
endforeach()

# The Python side of `bench io` is compiled in, so that an installed shardbusctl needs no data file.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ctl/bench/io_script.py)
file(READ ctl/bench/io_script.py io_script)
file(CONFIGURE OUTPUT generated/io_script.inc CONTENT "R\"python(@io_script@)python\"" @ONLY)
target_include_directories(shardbusctl PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

# What bin/quickstart runs; of no use without it, so not installed.
add_executable(shardbus-quickstart-driver quickstart_driver.cpp)
target_link_libraries(shardbus-quickstart-driver PRIVATE shardbus_load shardbus_render)

foreach(program IN ITEMS shardbusd shardbusctl shardbus-quickstart-driver)
  shardbus_unity(${program})
  target_link_libraries(${program} PRIVATE shardbus_tools shardbus::shardbus Threads::Threads)
endforeach()
shardbus_compile_quickly(shardbus_config shardbus_render shardbusd shardbusctl
                         shardbus-quickstart-driver)
foreach(library IN ITEMS tools builtin_types load bench_nodes)
  shardbus_precompile(shardbus_${library} optimised)
endforeach()

set_target_properties(shardbusd shardbusctl PROPERTIES INSTALL_RPATH "${program_rpath}")
install(TARGETS shardbusd shardbusctl)
