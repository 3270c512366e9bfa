// Consul's Go client 1.32.1: a holder whose packets are dropped is not notified when its session
// expires. The client learns of a loss only from a reply or an error, and has no deadline of its own.
//
// Usage: go run consul_partition.go PORT, with a disposable Consul's HTTP API on 127.0.0.1:PORT.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/hashicorp/consul/api"
)

// lossyConn drops all traffic once isCut is set, and stays open.
type lossyConn struct {
	net.Conn
	isCut *atomic.Bool
}

func (c lossyConn) Write(bytes []byte) (int, error) {
	if c.isCut.Load() {
		return len(bytes), nil
	}
	return c.Conn.Write(bytes)
}

func (c lossyConn) Read(bytes []byte) (int, error) {
	count, err := c.Conn.Read(bytes)
	if c.isCut.Load() {
		select {}
	}
	return count, err
}

// acquire returns the channel that is closed when the lock is lost.
func acquire(isCut *atomic.Bool) <-chan struct{} {
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := net.Dial(network, address)
		return lossyConn{conn, isCut}, err
	}
	client, err := api.NewClient(&api.Config{Address: "127.0.0.1:" + os.Args[1], Transport: &http.Transport{DialContext: dial}})
	if err != nil {
		log.Fatal(err)
	}
	lock, err := client.LockKey("job")
	if err != nil {
		log.Fatal(err)
	}
	lost, err := lock.Lock(nil)
	if err != nil {
		log.Fatal(err)
	}
	return lost
}

func main() {
	var isCut atomic.Bool
	lost := acquire(&isCut)
	isCut.Store(true)
	acquire(new(atomic.Bool))
	select {
	case <-lost:
		fmt.Println("ok")
	case <-time.After(10 * time.Second):
		fmt.Println("BUG: ten seconds after the lock has passed on, the former holder has not been notified")
	}
}
