// Uses timeouts, cancellation and several holders in the Go kit.
package main

import (
	"context"
	"time"

	"locklab/adapter"
)

type fake struct{ holder int }

var (
	_ adapter.Canceler   = fake{}
	_ adapter.Concurrent = fake{}

	freed, undone = make(chan error), make(chan bool)
)

func (fake) Init(adapter.Settings) (adapter.About, error) {
	return adapter.About{Name: "fake", Version: "1"}, nil
}

func (fake) Holder(number int) adapter.Adapter { return fake{number} }

func (fake) Acquire(string, time.Duration) (adapter.Grant, error) { panic("no context") }

func (fake) Release(string) (bool, error) { panic("no context") }

func (fake) AcquireContext(ctx context.Context, lock string, wait time.Duration) (adapter.Grant, error) {
	acquire := func() error {
		switch lock {
		case "blocks":
			<-ctx.Done()
			return ctx.Err()
		case "late":
			return <-freed
		case "no":
			return adapter.ErrBusy
		}
		return nil
	}
	return adapter.Grant{}, adapter.Within(wait, acquire, func() error { undone <- true; return nil })
}

func (fake) ReleaseContext(ctx context.Context, lock string) (bool, error) {
	if lock == "blocks" {
		<-ctx.Done()
		return false, ctx.Err()
	}
	close(freed)
	return <-undone, nil
}

func (f fake) Check(lock string) (bool, error) {
	if lock == "notify" {
		adapter.LostBy(f.holder, lock)
	}
	return true, nil
}

func main() { adapter.Run(fake{}) }
