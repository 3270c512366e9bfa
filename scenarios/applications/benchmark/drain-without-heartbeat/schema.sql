CREATE TABLE tasks (
    id int PRIMARY KEY,
    due timestamptz NOT NULL,
    state text NOT NULL DEFAULT 'waiting',
    owner text,
    heartbeat timestamptz
);
CREATE TABLE reports (task int NOT NULL, author text NOT NULL);
INSERT INTO tasks (id, due) SELECT n, now() + n * interval '15 s' FROM generate_series(0, 999) n;
