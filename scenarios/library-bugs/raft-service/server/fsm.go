package main

import (
	"encoding/json"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

type command struct {
	Op    string `json:"op"`
	Name  string `json:"name,omitempty"`
	Owner string `json:"owner,omitempty"`
	TTLMs int64  `json:"ttl_ms,omitempty"`
	Rev   uint64 `json:"rev,omitempty"`
}

type reply struct {
	Status string `json:"status"` // ok, busy, lost, not-leader or unknown
	Token  uint64 `json:"token,omitempty"`
}

type lease struct {
	Owner string
	Token uint64
	TTLMs int64
	Rev   uint64 // Log index of the last grant or renewal.
}

// state is the replicated part of the service.
type state struct {
	Leases    map[string]lease
	LastToken uint64
}

type fsm struct {
	mu        sync.Mutex
	state     state
	deadlines map[string]time.Time // Local to this node.
}

func newFSM() *fsm {
	return &fsm{state: state{Leases: map[string]lease{}}, deadlines: map[string]time.Time{}}
}

func (f *fsm) arm(name string, l lease) {
	f.deadlines[name] = time.Now().Add(time.Duration(l.TTLMs) * time.Millisecond)
}

func (f *fsm) drop(name string) {
	delete(f.state.Leases, name)
	delete(f.deadlines, name)
}

func (f *fsm) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		panic(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	l, held := f.state.Leases[c.Name]
	switch c.Op {
	case "acquire":
		if held && l.Owner != c.Owner {
			return reply{Status: "busy"}
		}
		if !held {
			f.state.LastToken++
			l = lease{Owner: c.Owner, Token: f.state.LastToken, TTLMs: c.TTLMs}
		}
	case "renew":
		if !held || l.Owner != c.Owner {
			return reply{Status: "lost"}
		}
	case "release":
		if !held || l.Owner != c.Owner {
			return reply{Status: "lost"}
		}
		f.drop(c.Name)
		return reply{Status: "ok"}
	case "expire":
		if held && l.Rev == c.Rev {
			f.drop(c.Name)
		}
		return reply{Status: "ok"}
	}
	l.Rev = entry.Index
	f.state.Leases[c.Name] = l
	f.arm(c.Name, l)
	return reply{Status: "ok", Token: l.Token}
}

func (f *fsm) lookup(name string) (lease, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	l, held := f.state.Leases[name]
	return l, held
}

// overdue returns an expire command for each lease that has run out.
func (f *fsm) overdue() []command {
	f.mu.Lock()
	defer f.mu.Unlock()
	var due []command
	for name, deadline := range f.deadlines {
		if time.Now().After(deadline) {
			due = append(due, command{Op: "expire", Name: name, Rev: f.state.Leases[name].Rev})
		}
	}
	return due
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	data, err := json.Marshal(f.state)
	return snapshot(data), err
}

func (f *fsm) Restore(r io.ReadCloser) error {
	defer r.Close()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = state{}
	if err := json.NewDecoder(r).Decode(&f.state); err != nil {
		return err
	}
	clear(f.deadlines)
	for name, l := range f.state.Leases {
		f.arm(name, l)
	}
	return nil
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}
