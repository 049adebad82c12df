-- Schema version 5. The files of this folder run as one transaction on version 4, while nodes may
-- be using it. All its routines keep working, and a node that may not migrate stays on version 4.
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;

-- Of nodes that start together, the first migrates. The others fail, and then find it done.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- One row for the slot ids of each recent commit; ../operation_log.hpp has the format.
CREATE TABLE shardbus.operation_log (
  time_ms bigint, entry bigint, outcomes bytea NOT NULL, ids bytea NOT NULL, records bytea NOT NULL,
  PRIMARY KEY (time_ms, entry)) WITH (vacuum_truncate = false, toast_tuple_target = 8160);
ALTER TABLE shardbus.operation_log ALTER ids SET STORAGE EXTERNAL,
                                   ALTER records SET STORAGE EXTERNAL;

-- Which first database an added one belongs to; see ../../databases/pairing.hpp. Both have the row.
CREATE TABLE shardbus.pairings (
  cluster bytea, added bytea, mark_ms bigint NOT NULL, run bigint NOT NULL, system bigint NOT NULL,
  url bytea NOT NULL, time_ms bigint NOT NULL,
  PRIMARY KEY (cluster, added)) WITH (fillfactor = 20);

INSERT INTO shardbus.migrations VALUES (5);
