shardbus_module(subscriptions SOURCES delivery_plan.cpp positions.cpp registry.cpp
                state_periods.cpp unlisted.cpp)
