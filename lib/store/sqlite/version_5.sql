-- Schema version 5: a floor for epochs; see base/model/epoch_floor.hpp.

INSERT INTO migrations VALUES (5);

-- One row. Every grant exceeds it.
CREATE TABLE epoch_floor (epoch INTEGER NOT NULL);
INSERT INTO epoch_floor VALUES (0);

-- These are triggers, so that they also apply to the grants of an older release.
CREATE TRIGGER first_grants_exceed_the_floor AFTER INSERT ON leases
WHEN new.held AND new.epoch <= (SELECT epoch FROM epoch_floor)
BEGIN
  UPDATE leases SET epoch = (SELECT epoch + 1 FROM epoch_floor)
  WHERE (type, shard) = (new.type, new.shard);
END;

CREATE TRIGGER later_grants_exceed_the_floor AFTER UPDATE OF epoch ON leases
WHEN new.held AND new.epoch <= (SELECT epoch FROM epoch_floor)
BEGIN
  UPDATE leases SET epoch = (SELECT epoch + 1 FROM epoch_floor)
  WHERE (type, shard) = (new.type, new.shard);
END;
