package adapter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

// maxReason keeps a response well below Locklab's limit on line length.
const maxReason = 300

type request struct {
	ID        uint64         `json:"id"`
	Op        string         `json:"op"`
	Lock      string         `json:"lock"`
	Also      []string       `json:"also"`
	Raises    bool           `json:"raises"`
	Mode      string         `json:"mode"`
	Holder    int            `json:"holder"`
	WaitMs    int64          `json:"wait_ms"`
	BasedOn   uint64         `json:"based_on"`
	Client    int            `json:"client"`
	Life      int            `json:"life"`
	Locks     []string       `json:"locks"`
	LeaseMs   int64          `json:"lease_ms"`
	Endpoints []string       `json:"endpoints"`
	Options   map[string]any `json:"options"`
}

type message map[string]any

func (m message) because(err error) message {
	m["why"] = fmt.Sprintf("%.*s", maxReason, err.Error())
	return m
}

// output writes one message per line, from any goroutine.
type output struct {
	mu     sync.Mutex
	writer io.Writer
}

func (o *output) send(m message) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return json.NewEncoder(o.writer).Encode(m)
}

func (o *output) notify(event, lock string) {
	// A write fails only when Locklab is gone, and then serve ends the process.
	_ = o.send(message{"event": event, "lock": lock})
}

func serve(adapter Adapter, in io.Reader, out *output) error {
	s := session{adapter: adapter, holders: map[int]Adapter{}}
	decoder := json.NewDecoder(in)
	for {
		var r request
		if err := decoder.Decode(&r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("reading a request: %w", err)
		}
		if err := s.dispatch(r, out); err != nil {
			return fmt.Errorf("writing a response: %w", err)
		}
	}
}

type session struct {
	adapter Adapter
	tokens  bool
	holders map[int]Adapter
	// cancels has a context.CancelFunc for each pending call, by request id.
	cancels sync.Map
}

// dispatch runs a call, on a new goroutine if other requests can arrive before it returns.
func (s *session) dispatch(r request, out *output) error {
	if r.Op == "cancel" {
		if cancel, isPending := s.cancels.Load(r.ID); isPending {
			cancel.(context.CancelFunc)()
		}
		return nil
	}
	target := s.adapter
	concurrent, isConcurrent := target.(Concurrent)
	_, cancels := target.(Canceler)
	if number := max(r.Holder, 1); isConcurrent && r.Op != "init" {
		if s.holders[number] == nil {
			s.holders[number] = concurrent.Holder(number)
		}
		target = s.holders[number]
	}
	// The context outlives a call that is not cancelled: a library may tie its renewal to it.
	ctx, cancel := context.WithCancel(context.Background())
	s.cancels.Store(r.ID, cancel)
	respond := func() error {
		defer reportPanic()
		response := s.handle(ctx, target, r)
		s.cancels.Delete(r.ID)
		if _, hasFailed := response["why"]; hasFailed && ctx.Err() != nil {
			response = message{"result": "cancelled"}
		}
		response["id"] = r.ID
		return out.send(response)
	}
	if r.Op == "init" || !(isConcurrent || cancels) {
		return respond()
	}
	// A write fails only when Locklab is gone, and then serve ends the process.
	go func() { _ = respond() }()
	return nil
}

// reportPanic ends the process after a panic, and tells whether the adapter or the library raised it.
func reportPanic() {
	value := recover()
	if value == nil {
		return
	}
	debug.PrintStack()
	callers := make([]uintptr, 16)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	frame, more := frames.Next()
	for more && (strings.HasPrefix(frame.Function, "runtime.") || strings.HasPrefix(frame.Function, "internal/")) {
		frame, more = frames.Next()
	}
	origin := "library error"
	if strings.HasPrefix(frame.Function, "main.") {
		origin = "adapter bug"
	}
	fmt.Fprintf(os.Stderr, "%s at %s:%d: panic: %v\n", origin, filepath.Base(frame.File), frame.Line, value)
	os.Exit(2)
}

func (s *session) handle(ctx context.Context, target Adapter, r request) message {
	resource, hasResource := s.adapter.(Resource)
	if readWrite, ok := target.(ReadWrite); ok && r.Mode == "read" {
		target = readWrite.Readers()
	}
	extender, extends := target.(Extender)
	canceler, cancels := target.(Canceler)
	multiLocker, takesSeveral := target.(MultiLocker)
	errorReleaser, hasCallback := target.(ErrorReleaser)
	wait := time.Duration(r.WaitMs) * time.Millisecond
	switch {
	case r.Op == "init":
		return s.init(r, hasResource)
	case len(r.Also) > 0 && !takesSeveral:
		return message{"result": "failed"}.because(errors.New("several_names is set, but AcquireAll is not implemented"))
	case r.Op == "acquire" && len(r.Also) > 0:
		return s.acquired(multiLocker.AcquireAll(append([]string{r.Lock}, r.Also...), wait))
	case r.Op == "release" && r.Raises && hasCallback:
		return released(errorReleaser.ReleaseByError(r.Lock))
	case r.Op == "acquire" && cancels:
		return s.acquired(canceler.AcquireContext(ctx, r.Lock, wait))
	case r.Op == "release" && cancels:
		return released(canceler.ReleaseContext(ctx, r.Lock))
	case r.Op == "acquire":
		return s.acquired(target.Acquire(r.Lock, wait))
	case r.Op == "check":
		return checked(target.Check(r.Lock))
	case r.Op == "release":
		return released(target.Release(r.Lock))
	case r.Op == "extend" && extends:
		return checked(extender.Extend(r.Lock))
	case r.Op == "read" && hasResource:
		return read(resource.Read(r.Lock))
	case r.Op == "write" && hasResource:
		return written(resource.Write(r.Lock, r.BasedOn))
	default:
		return message{"result": "failed"}.because(fmt.Errorf("unsupported request %q", r.Op))
	}
}

func (s *session) init(r request, hasResource bool) message {
	about, err := s.adapter.Init(Settings{
		Client:      r.Client,
		Incarnation: r.Life,
		Locks:       r.Locks,
		Lease:       time.Duration(r.LeaseMs) * time.Millisecond,
		Endpoints:   r.Endpoints,
		Options:     r.Options,
	})
	if err != nil {
		return message{"result": "failed"}.because(err)
	}
	s.tokens = about.Tokens
	_, extends := s.adapter.(Extender)
	_, modes := s.adapter.(ReadWrite)
	ready := message{
		"result":    "ready",
		"name":      about.Name,
		"version":   about.Version,
		"leases":    about.Leases,
		"tokens":    about.Tokens,
		"renews":    about.Renews,
		"reentrant": about.Reentrant,
		"notifies":  about.Notifies,
		"fair":      about.Fair,
		"resource":  hasResource,
		"extends":   extends,
		"modes":     modes,
	}
	if _, cancels := s.adapter.(Canceler); cancels {
		ready["cancels"] = true
	}
	if _, isConcurrent := s.adapter.(Concurrent); isConcurrent {
		ready["concurrent"] = true
	}
	return ready
}

func (s *session) acquired(grant Grant, err error) message {
	if err != nil {
		return message{"result": "refused", "definite": errors.Is(err, ErrBusy)}.because(err)
	}
	response := message{"result": "granted"}
	if s.tokens {
		response["token"] = grant.Token
	}
	if !grant.ValidUntil.IsZero() {
		response["valid_ms"] = max(0, time.Until(grant.ValidUntil).Milliseconds())
	}
	return response
}

func checked(held bool, err error) message {
	switch {
	case err != nil:
		return message{"result": "unknown"}.because(err)
	case held:
		return message{"result": "held"}
	default:
		return message{"result": "lost"}
	}
}

func released(wasHeld bool, err error) message {
	switch {
	case err != nil:
		return message{"result": "released", "outcome": "unknown"}.because(err)
	case wasHeld:
		return message{"result": "released", "outcome": "done"}
	default:
		return message{"result": "released", "outcome": "failed"}
	}
}

func read(version uint64, err error) message {
	if err != nil {
		return message{"result": "unknown"}.because(err)
	}
	return message{"result": "value", "version": version}
}

func written(version uint64, err error) message {
	switch {
	case errors.Is(err, ErrRejected):
		return message{"result": "rejected"}
	case err != nil:
		return message{"result": "unknown"}.because(err)
	default:
		return message{"result": "written", "version": version}
	}
}
