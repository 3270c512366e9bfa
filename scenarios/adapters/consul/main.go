// An adapter for api.Lock of Consul's Go client. The token is the key's ModifyIndex.
package main

import (
	"crypto/rand"
	"errors"
	"time"

	"github.com/hashicorp/consul/api"
	"locklab/adapter"
)

type hold struct {
	lock     *api.Lock
	lost     <-chan struct{}
	released chan struct{}
}

type client struct {
	consul  *api.Client
	options api.LockOptions
	holds   map[string]hold
}

func (c *client) Init(settings adapter.Settings) (about adapter.About, err error) {
	if !settings.Flag("defaults") {
		// By default, the lock delay equals the session TTL too.
		c.options.SessionTTL, c.options.LockDelay = settings.Lease.String(), min(settings.Lease, time.Minute)
	}
	// A Consul client talks to one agent.
	agent := settings.Endpoints[(int(settings.Client)-1)%len(settings.Endpoints)]
	c.consul, err = api.NewClient(&api.Config{Address: agent, Scheme: "http"})
	version := adapter.ModuleVersion("github.com/hashicorp/consul/api")
	return adapter.About{
		Name: "Consul Go client", Version: version,
		Leases: true, Renews: true, Tokens: true, Notifies: true,
	}, err
}

func (c *client) Acquire(name string, wait time.Duration) (adapter.Grant, error) {
	options := c.options
	options.Key, options.Value = "locks/"+name, []byte(rand.Text())
	options.LockTryOnce, options.LockWaitTime = true, max(wait, time.Millisecond)
	lock, err := c.consul.LockOpts(&options)
	if err != nil {
		return adapter.Grant{}, err
	}
	lost, err := lock.Lock(nil)
	if err != nil {
		return adapter.Grant{}, err
	}
	if lost == nil {
		return adapter.Grant{}, adapter.ErrBusy
	}
	pair, _, err := c.consul.KV().Get(options.Key, &api.QueryOptions{RequireConsistent: true})
	if err != nil || pair == nil || pair.Session == "" || string(pair.Value) != string(options.Value) {
		return adapter.Grant{}, errors.Join(errors.New("cannot read the token"), err, lock.Unlock())
	}
	h := hold{lock, lost, make(chan struct{})}
	c.holds[name] = h
	go h.reportLoss(name)
	return adapter.Grant{Token: pair.ModifyIndex}, nil
}

func (h hold) reportLoss(name string) {
	<-h.lost
	select {
	case <-h.released:
	default:
		adapter.Lost(name)
	}
}

func (c *client) Check(name string) (bool, error) {
	select {
	case <-c.holds[name].lost:
		return false, nil
	default:
		return true, nil
	}
}

func (c *client) Release(name string) (bool, error) {
	// Unlock succeeds whether or not the session still holds the key.
	held, _ := c.Check(name)
	close(c.holds[name].released)
	return held, c.holds[name].lock.Unlock()
}

func main() {
	adapter.Run(&client{holds: map[string]hold{}})
}
