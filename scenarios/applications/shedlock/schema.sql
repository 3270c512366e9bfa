CREATE TABLE shedlock (name text PRIMARY KEY, lock_until timestamp, locked_at timestamp, locked_by text);
CREATE TABLE payouts AS SELECT generate_series(1, 1000) AS id, false AS paid;
CREATE TABLE transfers (payout int);
