// Package adapter connects a Go lock library to Locklab.
//
// Implement [Adapter] and pass it to [Run] in main. Locklab starts one such program per client.
package adapter

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"
)

// An Adapter is one lock client. Its methods are called one at a time.
//
// Any error other than [ErrBusy] and [ErrRejected] reports an unknown outcome: the request may or
// may not have taken effect.
type Adapter interface {
	// Init connects to the servers and describes the library.
	Init(settings Settings) (About, error)
	// Acquire takes the lock, waiting up to wait for another holder.
	Acquire(lock string, wait time.Duration) (Grant, error)
	// Check reports whether the lock is still held, as a careful user would check before a write.
	// If adapter.toml has lacks = ["check"], it returns true.
	Check(lock string) (held bool, err error)
	// Release frees the lock and reports whether it was held until now.
	Release(lock string) (wasHeld bool, err error)
}

// Resource is implemented by adapters that guard their own resource instead of Locklab's storage.
// A version is the number of writes so far.
type Resource interface {
	// Read returns the current version.
	Read(lock string) (version uint64, err error)
	// Write durably replaces the resource and returns its new version. It must not compare
	// basedOn with the current version: preventing lost updates is the job of the lock.
	Write(lock string, basedOn uint64) (version uint64, err error)
}

// Extender is implemented by adapters whose library can extend a lease on request.
type Extender interface {
	// Extend resets the lease to its full duration, and reports whether the lock is still held.
	Extend(lock string) (held bool, err error)
}

// MultiLocker is implemented by adapters that have several_names = true in adapter.toml.
type MultiLocker interface {
	// AcquireAll takes several locks in one call. Later calls name the first, and concern all.
	AcquireAll(locks []string, wait time.Duration) (Grant, error)
}

// ErrorReleaser is implemented by adapters whose library runs the critical section as a callback.
type ErrorReleaser interface {
	// ReleaseByError is like Release, but the callback fails. It does not return that error.
	ReleaseByError(lock string) (wasHeld bool, err error)
}

// ReadWrite is implemented by adapters of read-write locks. Their own methods use write mode.
type ReadWrite interface {
	// Readers returns the adapter for read mode. Its Init is not called.
	Readers() Adapter
}

// Canceler is implemented by adapters whose library takes a context. These methods are called
// instead of Acquire and Release. An error after ctx is done reports the cancellation.
type Canceler interface {
	AcquireContext(ctx context.Context, lock string, wait time.Duration) (Grant, error)
	// ReleaseContext is called again after it was cancelled.
	ReleaseContext(ctx context.Context, lock string) (wasHeld bool, err error)
}

// Concurrent is implemented by adapters whose library's client can be shared by goroutines.
type Concurrent interface {
	// Holder returns the adapter for one goroutine, which competes for locks as a client does. It
	// is called once for each number, from 1. The result's Init is not called.
	Holder(number int) Adapter
}

var (
	// ErrBusy is returned by Acquire when it had no effect and never will.
	ErrBusy = errors.New("the lock is held by another client")
	// ErrRejected is returned by Write when the resource rejected the write.
	ErrRejected = errors.New("the resource rejected the write")
)

// Settings configure one client.
type Settings struct {
	Client      int            // The client's number, from 1.
	Incarnation int            // 1, plus one for each crash of this client.
	Locks       []string       // The locks that will be requested.
	Lease       time.Duration  // The lease duration to configure.
	Endpoints   []string       // Server addresses, as host:port.
	Options     map[string]any // Options from adapter.toml and the command line.
}

// Flag reports whether the option with this name is true.
func (s Settings) Flag(name string) bool { return s.Options[name] == true }

// ModuleVersion returns the version of a module that the program depends on, or "unknown".
func ModuleVersion(path string) string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == path {
				return strings.TrimPrefix(module.Version, "v")
			}
		}
	}
	return "unknown"
}

// About describes the library under test.
type About struct {
	Name      string
	Version   string
	Leases    bool // The lock of an unresponsive client expires. Otherwise it ends with the connection.
	Tokens    bool // Grants carry fencing tokens.
	Renews    bool // The library renews leases in the background.
	Reentrant bool // A holder may acquire its lock again.
	Notifies  bool // The adapter calls Lost when the library detects a loss.
	Fair      bool // Waiters are granted the lock in the order of their requests.
}

// A Grant is the result of a successful Acquire.
type Grant struct {
	// Token is the fencing token. It is reported only if About.Tokens is set.
	Token uint64
	// ValidUntil is when the holder must stop relying on the grant. Leave it zero if the library
	// does not say.
	ValidUntil time.Time
}

// The protocol owns the process's original standard output.
var host = &output{writer: os.Stdout}

// Run serves Locklab's requests and exits the process when standard input ends. It points
// os.Stdout at standard error, so that a library's output cannot corrupt the protocol.
func Run(adapter Adapter) {
	os.Stdout = os.Stderr
	if err := serve(adapter, os.Stdin, host); err != nil {
		fmt.Fprintln(os.Stderr, "locklab adapter:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Lost reports that the library noticed the loss of a lock. Any goroutine may call it.
func Lost(lock string) { host.notify("lost", lock) }

// LostBy is like [Lost], for one holder of a [Concurrent] adapter.
func LostBy(holder int, lock string) {
	// A write fails only when Locklab is gone.
	_ = host.send(message{"event": "lost", "lock": lock, "holder": holder})
}

// Suspect reports that the library cannot tell whether a lock is still held. Any goroutine may
// call it.
func Suspect(lock string) { host.notify("suspect", lock) }

// minWait is the time in which [Within] lets a free lock be granted, even without a wait.
const minWait = 100 * time.Millisecond

// Within calls an acquire that has no timeout, and returns an error after wait. If acquire succeeds
// later, undo is called. Set lacks = ["timed-acquire"] in adapter.toml.
func Within(wait time.Duration, acquire, undo func() error) error {
	result, abandoned := make(chan error), make(chan struct{})
	go func() {
		err := acquire()
		select {
		case result <- err:
		case <-abandoned:
			if err != nil {
				return
			}
			if err := undo(); err != nil {
				fmt.Fprintln(os.Stderr, "cannot release a late grant:", err)
			}
		}
	}()
	select {
	case err := <-result:
		return err
	case <-time.After(max(wait, minWait)):
		close(abandoned)
		return errors.New("still waiting at the deadline")
	}
}
