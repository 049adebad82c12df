shardbus_module(subscriptions
  SOURCES backlog_scan.cpp confirmations.cpp cursors.cpp damaged_start.cpp flow.cpp lag_survey.cpp
  lease_census.cpp marks.cpp move_check.cpp origins.cpp overdue_scan.cpp parts.cpp
  registry_keeper.cpp removal.cpp subscription_admin.cpp subscriptions.cpp sweep.cpp)
