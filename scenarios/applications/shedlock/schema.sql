CREATE TABLE shedlock (name text PRIMARY KEY, lock_until timestamp, locked_at timestamp, locked_by text);
-- If the connection breaks during its first INSERT, ShedLock assumes that the row exists, and never creates it.
INSERT INTO shedlock (name, lock_until) VALUES ('payouts', 'epoch');
CREATE TABLE payouts AS SELECT generate_series(1, 1000) AS id, false AS paid;
CREATE TABLE transfers (payout int);
