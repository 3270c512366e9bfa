// go-zookeeper 1.0.4: a connection error inside Lock leaves a node that blocks every client.
//
// Usage: go run zk_lock_leak.go PORT, with a disposable ZooKeeper on 127.0.0.1:PORT.
package main

import (
	"encoding/binary"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

const getChildrenOpcode = 12

var firstListing sync.Once

// flakyConn closes instead of sending the first request that lists a lock's queue.
type flakyConn struct{ net.Conn }

func (c flakyConn) Write(packet []byte) (int, error) {
	if len(packet) > 12 && binary.BigEndian.Uint32(packet[8:]) == getChildrenOpcode {
		firstListing.Do(func() { c.Close() })
	}
	return c.Conn.Write(packet)
}

func dial(network, address string, timeout time.Duration) (net.Conn, error) {
	conn, err := net.DialTimeout(network, address, timeout)
	return flakyConn{conn}, err
}

func newLock(path string) *zk.Lock {
	conn, _, err := zk.Connect([]string{"127.0.0.1:" + os.Args[1]}, 6*time.Second, zk.WithDialer(dial))
	if err != nil {
		log.Fatal(err)
	}
	return zk.NewLock(conn, path, zk.WorldACL(zk.PermAll))
}

func main() {
	path := fmt.Sprint("/job-", time.Now().UnixNano())
	unlucky := newLock(path)
	fmt.Println("Lock:", unlucky.Lock(), "- Unlock:", unlucky.Unlock())
	result := make(chan error)
	go func() { result <- newLock(path).Lock() }()
	select {
	case err := <-result:
		fmt.Println("another client's Lock returns", err)
	case <-time.After(20 * time.Second):
		fmt.Println("BUG: no client holds the lock, and another still waits after three session timeouts")
	}
}
