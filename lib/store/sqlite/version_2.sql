-- Schema version 2: what it adds to version 1.

CREATE TABLE migrations (version INTEGER PRIMARY KEY);
INSERT INTO migrations VALUES (2);

CREATE TABLE restores (cluster BLOB PRIMARY KEY);

CREATE TABLE partitions (
  type INTEGER, layout BLOB, root INTEGER, version INTEGER NOT NULL, map BLOB NOT NULL,
  PRIMARY KEY (type, layout, root));

-- A release of version 1 may open the file until it has a map, which that release would ignore.
CREATE TRIGGER partitions_need_version_2 AFTER INSERT ON partitions
BEGIN UPDATE meta SET version = max(version, 2); END;
