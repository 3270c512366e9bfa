// rueidislock 1.0.69: each renewal falls behind by one round trip, until the lock expires.
//
// Usage: go run rueidis_renewal_drift.go PORT, with a disposable Redis on 127.0.0.1:PORT.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"net"
	"os"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

type slowConn struct{ net.Conn }

func (c slowConn) Write(bytes []byte) (int, error) {
	time.Sleep(100 * time.Millisecond)
	return c.Conn.Write(bytes)
}

func dial(address string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
	conn, err := dialer.Dial("tcp", address)
	return slowConn{conn}, err
}

func main() {
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption:   rueidis.ClientOption{InitAddress: []string{"127.0.0.1:" + os.Args[1]}, DialFn: dial},
		KeyValidity:    3 * time.Second,
		TryNextAfter:   time.Second,
		KeyMajority:    1,
		NoLoopTracking: true,
	})
	if err != nil {
		log.Fatal(err)
	}
	held, release, err := locker.WithContext(context.Background(), "drift")
	if err != nil {
		log.Fatal(err)
	}
	defer release()
	start := time.Now()
	select {
	case <-held.Done():
		fmt.Println("BUG: the lock was lost after", time.Since(start).Round(time.Second))
	case <-time.After(40 * time.Second):
		fmt.Println("ok")
	}
}
