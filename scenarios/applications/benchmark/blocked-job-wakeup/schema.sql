CREATE SEQUENCE job_ids MINVALUE 0;
CREATE TABLE jobs (id bigint PRIMARY KEY, account bigint NOT NULL, state text NOT NULL);
CREATE TABLE semaphores (account bigint PRIMARY KEY, permits int NOT NULL);
