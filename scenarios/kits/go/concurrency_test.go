package adapter

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
)

// waiter waits for the lock "busy" until it is cancelled. Its token is its holder's number.
type waiter struct {
	fake
	number int
}

func (waiter) Holder(number int) Adapter { return waiter{number: number} }

func (w waiter) AcquireContext(ctx context.Context, lock string, _ time.Duration) (Grant, error) {
	if lock == "busy" {
		<-ctx.Done()
	}
	return Grant{Token: uint64(w.number)}, ctx.Err()
}

func (waiter) ReleaseContext(context.Context, string) (bool, error) { return true, nil }

func (waiter) AcquireAll(locks []string, _ time.Duration) (Grant, error) {
	return Grant{}, fmt.Errorf("%v", locks)
}

func (waiter) ReleaseByError(string) (bool, error) { return false, nil }

func TestAWaitingHolderBlocksNoOtherAndCanBeCancelled(t *testing.T) {
	in, requests := io.Pipe()
	responses, out := io.Pipe()
	defer requests.Close()
	go func() { _ = serve(waiter{}, in, &output{writer: out}) }()
	lines := bufio.NewScanner(responses)
	expect := func(request, part string) {
		t.Helper()
		fmt.Fprintln(requests, request)
		if lines.Scan(); !strings.Contains(lines.Text(), part) {
			t.Fatalf("got %s, want %s", lines.Text(), part)
		}
	}
	expect(`{"id":1,"op":"init","locks":["L1"],"endpoints":[""],"options":{"name":""}}`, `"cancels":true,"concurrent":true`)
	fmt.Fprintln(requests, `{"id":2,"op":"acquire","lock":"busy","holder":1}`)
	expect(`{"id":3,"op":"acquire","lock":"free","holder":2}`, `"id":3,"result":"granted","token":2`)
	expect(`{"id":2,"op":"cancel"}`, `"id":2,"result":"cancelled"`)
	expect(`{"id":4,"op":"acquire","lock":"free","holder":1}`, `"id":4,"result":"granted","token":1`)
	expect(`{"id":5,"op":"acquire","lock":"L2","also":["L1"]}`, `[L2 L1]`)
	expect(`{"id":6,"op":"release","lock":"L2","raises":true}`, `"outcome":"failed"`)
}

func TestWithinUndoesALateGrant(t *testing.T) {
	free, undone := make(chan struct{}), make(chan struct{})
	acquire := func() error { <-free; return nil }
	undo := func() error { close(undone); return nil }
	if Within(0, acquire, undo) == nil {
		t.Fatal("a taken lock was granted")
	}
	close(free)
	<-undone
	if err := Within(time.Hour, acquire, undo); err != nil {
		t.Fatal(err)
	}
}
