// The Mutex of redsync 4.0, on go-redis 8 with its default settings.
package main

import (
	"context"
	"time"

	goredislib "github.com/go-redis/redis/v8"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v8"
	"locklab/adapter"
)

type client struct {
	redsync *redsync.Redsync
	lease   time.Duration
	mutexes map[string]*redsync.Mutex
}

func (c *client) Init(settings adapter.Settings) (adapter.About, error) {
	var pools []redis.Pool
	for _, endpoint := range settings.Endpoints {
		pools = append(pools, goredis.NewPool(goredislib.NewClient(&goredislib.Options{Addr: endpoint})))
	}
	c.redsync, c.lease = redsync.New(pools...), settings.Lease
	version := adapter.ModuleVersion("github.com/go-redsync/redsync/v4")
	return adapter.About{Name: "redsync", Version: version, Leases: true}, nil
}

func (c *client) Acquire(lock string, wait time.Duration) (adapter.Grant, error) {
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	mutex := c.redsync.NewMutex(lock, redsync.WithExpiry(c.lease))
	for {
		err := mutex.LockContext(ctx)
		if err == nil {
			c.mutexes[lock] = mutex
			return adapter.Grant{}, nil
		}
		if err != redsync.ErrFailed || ctx.Err() != nil {
			return adapter.Grant{}, err
		}
	}
}

func (c *client) Check(lock string) (bool, error) {
	return outcome(c.mutexes[lock].ValidContext(context.Background()))
}

func (c *client) Extend(lock string) (bool, error) {
	return outcome(c.mutexes[lock].ExtendContext(context.Background()))
}

func (c *client) Release(lock string) (bool, error) {
	return outcome(c.mutexes[lock].UnlockContext(context.Background()))
}

func outcome(held bool, err error) (bool, error) {
	if held {
		return true, nil
	}
	return false, err
}

func main() {
	adapter.Run(&client{mutexes: map[string]*redsync.Mutex{}})
}
