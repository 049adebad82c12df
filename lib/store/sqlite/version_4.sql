-- Schema version 4: indexes of views; ../README.md#indexes has the design.

INSERT INTO migrations VALUES (4);

CREATE TABLE indexes (
  index_id INTEGER PRIMARY KEY, type INTEGER NOT NULL, revision INTEGER NOT NULL, built_to BLOB,
  dropped INTEGER NOT NULL);

CREATE TABLE index_rows (
  index_id INTEGER, id BLOB, change INTEGER NOT NULL, key BLOB NOT NULL,
  PRIMARY KEY (index_id, id)) WITHOUT ROWID;
CREATE INDEX index_rows_by_key ON index_rows (index_id, key);

-- An older release may open the file while it has no index, which that release would leave outdated.
CREATE TRIGGER indexes_need_version_4 AFTER INSERT ON indexes
BEGIN UPDATE meta SET version = 4 WHERE version < 4; END;
CREATE TRIGGER views_alone_need_version_3 AFTER DELETE ON indexes
BEGIN UPDATE meta SET version = 3 WHERE version = 4 AND NOT EXISTS (SELECT 1 FROM indexes); END;
