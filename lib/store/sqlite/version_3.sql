-- Schema version 3: views. lib/docs/frontend/views.md describes `views`.

INSERT INTO migrations VALUES (3);

CREATE TABLE view_rows (type INTEGER, id BLOB, document BLOB NOT NULL, PRIMARY KEY (type, id));

CREATE VIEW views AS
SELECT cluster, name AS type, CAST(id AS TEXT) AS id, id AS raw_id, CAST(document AS TEXT) AS view
FROM view_rows JOIN types USING (type);

-- An older release may open the file until it has a view, which that release would leave outdated.
CREATE TRIGGER views_need_version_3 AFTER INSERT ON view_rows
BEGIN UPDATE meta SET version = 3 WHERE version < 3; END;
