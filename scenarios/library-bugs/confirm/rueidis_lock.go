// rueidislock 1.0.80: after one slow reply or an outage, a waiter sleeps although the lock is
// free. A client whose clock is behind the server's is granted a lock that has expired already.
// A holder that is cut off keeps its context after the lock has passed on.
//
// Usage: go run rueidis_lock.go PORT AHEAD_PORT, with disposable Redis servers on 127.0.0.1. The
// second one's clock must be ahead: start it with FAKETIME=+10s and
// LD_PRELOAD="libfaketime.so.1 libc.so.6".
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

var delaysNextWrite, dropsDials atomic.Bool

// lastConn is the newest connection, and cutConn one whose traffic is lost.
var lastConn, cutConn atomic.Value

type slowConn struct{ net.Conn }

func (c slowConn) Write(bytes []byte) (int, error) {
	if cutConn.Load() == c.Conn {
		return len(bytes), nil
	}
	if delaysNextWrite.Swap(false) {
		time.Sleep(40 * time.Millisecond)
	}
	return c.Conn.Write(bytes)
}

func (c slowConn) Read(bytes []byte) (int, error) {
	for {
		if count, err := c.Conn.Read(bytes); err != nil || cutConn.Load() != c.Conn {
			return count, err
		}
	}
}

func connect(port string) rueidislock.Locker {
	dial := func(address string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
		if dropsDials.Load() {
			time.Sleep(dialer.Timeout)
			return nil, os.ErrDeadlineExceeded
		}
		conn, err := dialer.Dial("tcp", address)
		if err == nil {
			lastConn.Store(conn)
		}
		return slowConn{conn}, err
	}
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption:   rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + port}, DialFn: dial},
		NoLoopTracking: true,
	})
	if err != nil {
		log.Fatal(err)
	}
	return locker
}

// waitThroughOutage breaks the connection of a waiter for three leases. The holder releases afterwards.
func waitThroughOutage(port string) error {
	_, release, err := connect(port).WithContext(context.Background(), "outage")
	if err != nil {
		log.Fatal(err)
	}
	waiter := connect(port)
	go func() {
		time.Sleep(time.Second)
		dropsDials.Store(true)
		lastConn.Load().(net.Conn).Close()
		time.Sleep(15 * time.Second)
		dropsDials.Store(false)
		time.Sleep(time.Second)
		release()
	}()
	deadline, cancel := context.WithTimeout(context.Background(), 40*time.Second)
	defer cancel()
	_, _, err = waiter.WithContext(deadline, "outage")
	return err
}

func main() {
	waiter := connect(os.Args[1])
	// The first attempt loads the scripts.
	if _, release, err := waiter.WithContext(context.Background(), "warm"); err == nil {
		release()
	}
	deadline, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	delaysNextWrite.Store(true)
	if _, _, err := waiter.WithContext(deadline, "job"); err != nil {
		fmt.Println("BUG: the only client was not granted the lock:", err)
	} else {
		fmt.Println("ok")
	}

	held, _, err := connect(os.Args[1]).WithContext(context.Background(), "cut")
	if err != nil {
		log.Fatal(err)
	}
	cutConn.Store(lastConn.Load())
	if _, _, err := connect(os.Args[1]).WithContext(context.Background(), "cut"); err == nil && held.Err() == nil {
		fmt.Println("BUG: the former holder's context is still live")
	} else {
		fmt.Println("ok")
	}

	_, _, first := connect(os.Args[2]).TryWithContext(context.Background(), "job")
	_, _, second := connect(os.Args[2]).TryWithContext(context.Background(), "job")
	if first == nil && second == nil {
		fmt.Println("BUG: two clients were granted the lock")
	} else {
		fmt.Println("ok")
	}

	if err := waitThroughOutage(os.Args[1]); err != nil {
		fmt.Println("BUG: the waiter was not granted the released lock:", err)
	} else {
		fmt.Println("ok")
	}
}
