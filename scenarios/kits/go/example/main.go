// A small Redis lock: SET NX PX with a random value, and a release that compares the value.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"time"

	"github.com/gomodule/redigo/redis"
	"locklab/adapter"
)

const release = `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end
return 0`

type redisLock struct {
	pool   *redis.Pool
	lease  time.Duration
	values map[string]string
}

func (l *redisLock) Init(settings adapter.Settings) (adapter.About, error) {
	l.lease, l.pool = settings.Lease, &redis.Pool{MaxIdle: 1}
	l.pool.Dial = func() (redis.Conn, error) {
		return redis.Dial("tcp", settings.Endpoints[0], redis.DialReadTimeout(l.lease))
	}
	return adapter.About{Name: "go-example", Version: "1", Leases: true}, nil
}

// Holder gives each goroutine its own locks, on the shared pool.
func (l *redisLock) Holder(int) adapter.Adapter {
	return &redisLock{l.pool, l.lease, map[string]string{}}
}

func (l *redisLock) do(command string, args ...any) (any, error) {
	conn := l.pool.Get()
	defer conn.Close()
	return conn.Do(command, args...)
}

func (l *redisLock) Acquire(lock string, wait time.Duration) (adapter.Grant, error) {
	return l.AcquireContext(context.Background(), lock, wait)
}

func (l *redisLock) AcquireContext(ctx context.Context, lock string, wait time.Duration) (adapter.Grant, error) {
	value, deadline := fmt.Sprint(rand.Uint64()), time.Now().Add(wait)
	for ctx.Err() == nil {
		reply, err := l.do("SET", lock, value, "NX", "PX", l.lease.Milliseconds())
		switch {
		case err != nil:
			return adapter.Grant{}, err
		case reply != nil:
			l.values[lock] = value
			return adapter.Grant{}, nil
		case time.Now().After(deadline):
			return adapter.Grant{}, adapter.ErrBusy
		}
		time.Sleep(10 * time.Millisecond)
	}
	return adapter.Grant{}, ctx.Err()
}

func (l *redisLock) Check(lock string) (bool, error) {
	value, err := redis.String(l.do("GET", lock))
	if errors.Is(err, redis.ErrNil) {
		return false, nil
	}
	return value == l.values[lock], err
}

func (l *redisLock) Release(lock string) (bool, error) {
	return redis.Bool(l.do("EVAL", release, 1, lock, l.values[lock]))
}

// ReleaseContext ignores a cancellation, which would leave the lock held.
func (l *redisLock) ReleaseContext(_ context.Context, lock string) (bool, error) {
	return l.Release(lock)
}

func main() {
	adapter.Run(&redisLock{})
}
