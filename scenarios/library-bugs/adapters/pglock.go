// An adapter for pglock, a lease in a PostgreSQL table with background heartbeats.
package main

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"cirello.io/pglock"
	_ "github.com/lib/pq"
	"locklab/adapter"
)

// The schema of CreateTable, in one transaction because the clients start together.
const schema = `SELECT pg_advisory_xact_lock(1);
CREATE TABLE IF NOT EXISTS locks (
	name VARCHAR(255) PRIMARY KEY, record_version_number BIGINT, data BYTEA, owner VARCHAR(255));
CREATE SEQUENCE IF NOT EXISTS locks_rvn OWNED BY locks.record_version_number`

type client struct {
	pglock *pglock.Client
	holds  map[string]*pglock.Lock
}

func (c *client) Init(settings adapter.Settings) (about adapter.About, err error) {
	db, err := sql.Open("postgres", "postgres://postgres@"+settings.Endpoints[0]+"/postgres?sslmode=disable")
	if err != nil {
		return about, err
	}
	if _, err = db.Exec(schema); err != nil {
		return about, err
	}
	c.pglock, err = pglock.New(db, pglock.WithLeaseDuration(settings.Lease), pglock.WithHeartbeatFrequency(settings.Lease/4))
	version := adapter.ModuleVersion("cirello.io/pglock")
	return adapter.About{Name: "pglock", Version: version, Leases: true, Renews: true}, err
}

func (c *client) Holder(int) adapter.Adapter {
	return &client{c.pglock, map[string]*pglock.Lock{}}
}

func (c *client) Acquire(name string, wait time.Duration) (adapter.Grant, error) {
	// A waiter sleeps for a whole lease before it looks at its context.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var lock *pglock.Lock
	acquire := func() (err error) {
		lock, err = c.pglock.AcquireContext(ctx, name, pglock.WithCustomHeartbeatContext(context.Background()))
		return err
	}
	if err := adapter.Within(wait, acquire, func() error { return lock.Close() }); err != nil {
		return adapter.Grant{}, err
	}
	c.holds[name] = lock
	return adapter.Grant{}, nil
}

func (c *client) Check(name string) (bool, error) { return !c.holds[name].IsReleased(), nil }

func (c *client) Release(name string) (bool, error) {
	err := c.holds[name].Close()
	if errors.Is(err, pglock.ErrLockAlreadyReleased) {
		return false, nil
	}
	return err == nil, err
}

func main() {
	adapter.Run(&client{holds: map[string]*pglock.Lock{}})
}
