// etcd's Go client 3.7.5: a session outlives its lock after a partition, and after a deletion of its key.
//
// Usage: go run etcd_late_loss.go PORT, with a disposable etcd on 127.0.0.1:PORT.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
)

// lossyConn discards what is written during a partition.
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

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func lock(name string, isCut *atomic.Bool) (*concurrency.Session, string) {
	dial := grpc.WithContextDialer(func(_ context.Context, address string) (net.Conn, error) {
		conn, err := net.Dial("tcp", address)
		return lossyConn{conn, isCut}, err
	})
	config := clientv3.Config{Endpoints: []string{"127.0.0.1:" + os.Args[1]}, DialOptions: []grpc.DialOption{dial}}
	client := must(clientv3.New(config))
	// A client that has had a session sends the next one's first keep-alive up to 500 ms late.
	must(0, must(concurrency.NewSession(client)).Close())
	session := must(concurrency.NewSession(client, concurrency.WithTTL(3)))
	mutex := concurrency.NewMutex(session, name)
	must(0, mutex.Lock(context.Background()))
	return session, mutex.Key()
}

func takeOver(name string, former *concurrency.Session) {
	lock(name, new(atomic.Bool))
	granted := time.Now()
	select {
	case <-former.Done():
	case <-time.After(10 * time.Second):
	}
	if overlap := time.Since(granted); overlap > 50*time.Millisecond {
		fmt.Println("BUG: after a", name, "the former holder was not told for", overlap)
	} else {
		fmt.Println("ok")
	}
}

func main() {
	var isCut atomic.Bool
	session, _ := lock("partition", &isCut)
	isCut.Store(true)
	takeOver("partition", session)

	session, key := lock("deletion", new(atomic.Bool))
	must(session.Client().Delete(context.Background(), key))
	takeOver("deletion", session)
}
