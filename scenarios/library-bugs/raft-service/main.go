// The lease service's client, as a Locklab adapter.
package main

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"locklab/adapter"
)

const callTimeout = 500 * time.Millisecond

type request struct {
	Op    string `json:"op"`
	Name  string `json:"name"`
	Owner string `json:"owner"`
	TTLMs int64  `json:"ttl_ms,omitempty"`
}

type reply struct {
	Status string `json:"status"`
	Token  uint64 `json:"token"`
}

type hold struct {
	owner string
	stop  chan struct{}
	mu    sync.Mutex
	until time.Time
	ended bool
}

func (h *hold) valid() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.ended && time.Now().Before(h.until)
}

func (h *hold) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.ended {
		h.ended = true
		close(h.stop)
	}
}

type client struct {
	endpoints []string
	leader    atomic.Int64
	ttl       time.Duration
	holds     map[string]*hold
}

func exchange(address string, r request) (answer reply, err error) {
	deadline := time.Now().Add(callTimeout)
	conn, err := net.DialTimeout("tcp", address, callTimeout)
	if err != nil {
		return reply{Status: "not-leader"}, nil
	}
	defer conn.Close()
	conn.SetDeadline(deadline)
	if err = json.NewEncoder(conn).Encode(r); err == nil {
		err = json.NewDecoder(conn).Decode(&answer)
	}
	return answer, err
}

// call asks the presumed leader, and moves on to the next server if that fails.
func (c *client) call(r request) reply {
	for range c.endpoints {
		i := c.leader.Load()
		answer, err := exchange(c.endpoints[i], r)
		if err != nil {
			answer = reply{Status: "unknown"}
		}
		if answer.Status == "not-leader" || answer.Status == "unknown" {
			c.leader.CompareAndSwap(i, (i+1)%int64(len(c.endpoints)))
		}
		if answer.Status != "not-leader" {
			return answer
		}
	}
	return reply{Status: "not-leader"}
}

// validity is the lease, less a margin for clock drift.
func (c *client) validity() time.Duration { return c.ttl * 95 / 100 }

func (c *client) Init(s adapter.Settings) (adapter.About, error) {
	c.endpoints, c.ttl = s.Endpoints, s.Lease
	return adapter.About{Name: "leased", Version: "1.0", Leases: true, Renews: true, Tokens: true}, nil
}

func (c *client) Acquire(name string, wait time.Duration) (adapter.Grant, error) {
	owner, giveUp, failure := rand.Text()[:12], time.Now().Add(wait), adapter.ErrBusy
	for {
		start := time.Now()
		answer := c.call(request{Op: "acquire", Name: name, Owner: owner, TTLMs: c.ttl.Milliseconds()})
		if answer.Status == "ok" && time.Since(start) < c.ttl/2 {
			h := &hold{owner: owner, stop: make(chan struct{}), until: start.Add(c.validity())}
			c.holds[name] = h
			go c.renew(name, h)
			return adapter.Grant{Token: answer.Token}, nil
		}
		if answer.Status == "ok" || answer.Status == "unknown" {
			failure = errors.New("the outcome is unknown")
		}
		if !time.Now().Before(giveUp) {
			return adapter.Grant{}, failure
		}
		time.Sleep(min(100*time.Millisecond, time.Until(giveUp)))
	}
}

func (c *client) renew(name string, h *hold) {
	pause := c.ttl / 4
	for {
		select {
		case <-h.stop:
			return
		case <-time.After(pause):
		}
		start := time.Now()
		switch c.call(request{Op: "renew", Name: name, Owner: h.owner}).Status {
		case "ok":
			h.mu.Lock()
			h.until = start.Add(c.validity())
			h.mu.Unlock()
			pause = c.ttl / 4
		case "lost":
			h.end()
			return
		default:
			pause = 100 * time.Millisecond
		}
	}
}

func (c *client) Check(name string) (bool, error) {
	h := c.holds[name]
	if h == nil {
		return false, nil
	}
	if !h.valid() {
		h.end()
		return false, nil
	}
	return true, nil
}

func (c *client) Release(name string) (bool, error) {
	h := c.holds[name]
	if h == nil {
		return false, nil
	}
	h.end()
	uncertain := false
	for range 3 {
		switch c.call(request{Op: "release", Name: name, Owner: h.owner}).Status {
		case "ok":
			delete(c.holds, name)
			return true, nil
		case "lost":
			delete(c.holds, name)
			if uncertain {
				return false, errors.New("an earlier attempt may have released it")
			}
			return false, nil
		case "unknown":
			uncertain = true
		}
		time.Sleep(100 * time.Millisecond)
	}
	return false, errors.New("no leader answered")
}

func main() { adapter.Run(&client{holds: map[string]*hold{}}) }
