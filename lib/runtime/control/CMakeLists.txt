shardbus_module(control SOURCES allocator.cpp applicant.cpp connections.cpp
                control_plane.cpp deaths.cpp departure.cpp digest_intake.cpp directory.cpp
                gossip.cpp join_check.cpp join_desk.cpp join_terms.cpp known_types.cpp
                leadership.cpp liveness.cpp member_changes.cpp outbox.cpp overlaps.cpp own_types.cpp
                parts.cpp resolver.cpp roster.cpp status.cpp strict_guard.cpp table_replica.cpp
                text.cpp load_reports.cpp server_check.cpp quiescence.cpp)
