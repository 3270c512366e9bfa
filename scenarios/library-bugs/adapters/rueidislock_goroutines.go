// An adapter for rueidislock, with one Locker that several goroutines share.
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
		ClientOption:   rueidis.ClientOption{InitAddress: settings.Endpoints},
		KeyValidity:    settings.Lease,
		NoLoopTracking: true, // Recommended from Redis 7.0.5.
	})
	version := adapter.ModuleVersion("github.com/redis/rueidis")
	return adapter.About{Name: "rueidislock", Version: version, Leases: true, Renews: true}, err
}

func (c *client) Holder(int) adapter.Adapter { return &client{c.locker, map[string]hold{}} }

func (c *client) AcquireContext(ctx context.Context, name string, wait time.Duration) (adapter.Grant, error) {
	// The context also bounds the hold, so the deadline and the cancellation apply only until the grant.
	parent, cancel := context.WithCancel(context.Background())
	defer time.AfterFunc(max(wait, 100*time.Millisecond), cancel).Stop()
	defer context.AfterFunc(ctx, cancel)()
	held, release, err := c.locker.WithContext(parent, name)
	if err != nil {
		cancel()
		return adapter.Grant{}, err
	}
	c.holds[name] = hold{held, func() { release(); cancel() }}
	return adapter.Grant{}, nil
}

func (c *client) Acquire(name string, wait time.Duration) (adapter.Grant, error) {
	return c.AcquireContext(context.Background(), name, wait)
}

func (c *client) Check(name string) (bool, error) { return c.holds[name].context.Err() == nil, nil }

// ReleaseContext ignores its context, because the library's release takes none.
func (c *client) ReleaseContext(_ context.Context, name string) (bool, error) { return c.Release(name) }

func (c *client) Release(name string) (bool, error) {
	defer c.holds[name].release()
	return c.Check(name)
}

func main() {
	adapter.Run(&client{holds: map[string]hold{}})
}
