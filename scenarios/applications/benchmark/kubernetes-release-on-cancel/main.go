// The leader allocates addresses. On SIGTERM it finishes the current one, but gives up its lease first.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

func allocate(db *pgxpool.Pool) error {
	ctx := context.Background()
	var next int
	if err := db.QueryRow(ctx, "SELECT coalesce(max(address), 0) + 1 FROM allocations").Scan(&next); err != nil {
		return err
	}
	time.Sleep(6 * time.Second) // Configure the network.
	_, err := db.Exec(ctx, "INSERT INTO allocations VALUES ($1)", next)
	return err
}

func main() {
	config, err := rest.InClusterConfig()
	if err != nil {
		log.Fatal(err)
	}
	db, err := pgxpool.New(context.Background(), os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	name, _ := os.Hostname()

	var working sync.Mutex
	terminated, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	election, resign := context.WithCancel(context.Background())
	go func() {
		<-terminated.Done()
		if os.Getenv("FIXED") == "1" {
			working.Lock()
			defer working.Unlock()
		}
		resign()
	}()

	leaderelection.RunOrDie(election, leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta:  meta.ObjectMeta{Namespace: "default", Name: "allocator"},
			Client:     coordination.NewForConfigOrDie(config),
			LockConfig: resourcelock.ResourceLockConfig{Identity: name},
		},
		LeaseDuration:   15 * time.Second,
		RenewDeadline:   10 * time.Second,
		RetryPeriod:     2 * time.Second,
		ReleaseOnCancel: true,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) {
				working.Lock()
				defer working.Unlock()
				for terminated.Err() == nil {
					if err := allocate(db); err != nil {
						log.Print(err)
						time.Sleep(time.Second)
					}
				}
			},
			OnStoppedLeading: func() {
				if terminated.Err() == nil {
					log.Fatal("lost the lease")
				}
			},
		},
	})
	working.Lock()
}
