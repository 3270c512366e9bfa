// A replicated lease server. Usage: leased NUMBER CLIENT_ADDRESS PEER_ADDRESS...
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

type server struct {
	raft *raft.Raft
	fsm  *fsm
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	if len(os.Args) < 4 {
		fmt.Println("leased 1.0")
		return
	}
	number, peers := must(strconv.Atoi(os.Args[1])), os.Args[3:]
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(os.Args[1])
	config.LogLevel = "INFO"
	config.HeartbeatTimeout = 500 * time.Millisecond
	config.ElectionTimeout = 500 * time.Millisecond
	config.CommitTimeout = 100 * time.Millisecond
	config.SnapshotThreshold = 32
	config.SnapshotInterval = 250 * time.Millisecond
	config.TrailingLogs = 8

	store := must(raftboltdb.New(raftboltdb.Options{Path: "raft.db"}))
	snapshots := must(raft.NewFileSnapshotStore(".", 2, os.Stderr))
	transport := must(raft.NewTCPTransport(peers[number-1], nil, 2, time.Second, os.Stderr))
	if !must(raft.HasExistingState(store, store, snapshots)) {
		var members raft.Configuration
		for i, peer := range peers {
			members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(strconv.Itoa(i + 1)), Address: raft.ServerAddress(peer)})
		}
		if err := raft.BootstrapCluster(config, store, store, snapshots, transport, members); err != nil {
			log.Fatal(err)
		}
	}
	s := &server{fsm: newFSM()}
	s.raft = must(raft.NewRaft(config, s.fsm, store, store, snapshots, transport))
	go s.expire()

	listener := must(net.Listen("tcp", os.Args[2]))
	for {
		go s.serve(must(listener.Accept()))
	}
}

func (s *server) expire() {
	for range time.Tick(100 * time.Millisecond) {
		if s.raft.State() != raft.Leader {
			continue
		}
		for _, c := range s.fsm.overdue() {
			log.Printf("expiring %s", c.Name)
			s.propose(c)
		}
	}
}

func (s *server) propose(c command) reply {
	future := s.raft.Apply(must(json.Marshal(c)), time.Second)
	if future.Error() != nil {
		return reply{Status: "unknown"}
	}
	return future.Response().(reply)
}

func (s *server) serve(conn net.Conn) {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	var c command
	if json.NewDecoder(conn).Decode(&c) == nil {
		json.NewEncoder(conn).Encode(s.handle(c))
	}
}

func (s *server) handle(c command) reply {
	if leader, _ := s.raft.LeaderWithID(); c.Op == "ready" && leader != "" {
		return reply{Status: "ok"}
	}
	if s.raft.State() != raft.Leader {
		return reply{Status: "not-leader"}
	}
	switch c.Op {
	case "leads":
		return reply{Status: "ok"}
	case "acquire":
		// Waiters poll, so keep their attempts out of the log.
		if l, held := s.fsm.lookup(c.Name); held && l.Owner != c.Owner {
			return reply{Status: "busy"}
		}
		return s.propose(c)
	case "renew", "release":
		return s.propose(c)
	}
	return reply{Status: "unknown"}
}
