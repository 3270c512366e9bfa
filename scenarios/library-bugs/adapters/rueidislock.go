// An adapter for rueidislock, with its default of three keys on one Redis server.
package main

import (
	"context"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
	"locklab/adapter"
)

// The library cancels the context of a lock when it is lost.
type hold struct {
	context context.Context
	release func()
}

type client struct {
	locker rueidislock.Locker
	holds  map[string]hold
}

func (c *client) Init(settings adapter.Settings) (about adapter.About, err error) {
	c.locker, err = rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption: rueidis.ClientOption{InitAddress: settings.Endpoints},
		KeyValidity:  settings.Lease,
		// By default, each renewal notifies its own client, which renews again in a busy loop.
		NoLoopTracking: true,
	})
	version := adapter.ModuleVersion("github.com/redis/rueidis")
	return adapter.About{Name: "rueidislock", Version: version, Leases: true, Renews: true}, err
}

func (c *client) Acquire(name string, wait time.Duration) (adapter.Grant, error) {
	// A deadline on the context would also end the hold.
	parent, cancel := context.WithCancel(context.Background())
	defer time.AfterFunc(wait, cancel).Stop()
	held, release, err := c.locker.WithContext(parent, name)
	if err != nil {
		cancel()
		return adapter.Grant{}, err
	}
	c.holds[name] = hold{held, func() { release(); cancel() }}
	return adapter.Grant{}, nil
}

func (c *client) Check(name string) (bool, error) { return c.holds[name].context.Err() == nil, nil }

func (c *client) Release(name string) (bool, error) {
	defer c.holds[name].release()
	return c.Check(name)
}

func main() {
	adapter.Run(&client{holds: map[string]hold{}})
}
