package main

import (
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/gocraft/work"
	"github.com/gomodule/redigo/redis"
)

var pool = &redis.Pool{MaxActive: 5, MaxIdle: 5, Wait: true,
	Dial: func() (redis.Conn, error) { return redis.Dial("tcp", "redis:6379") }}

type Context struct{}

func (*Context) Charge(job *work.Job) error {
	time.Sleep(500 * time.Millisecond)
	r, err := http.Post(fmt.Sprintf("%s/order/%d", os.Getenv("PAYMENTS_URL"), job.ArgInt64("n")), "text/plain", nil)
	if err != nil {
		return err
	}
	r.Body.Close()
	if r.StatusCode >= 300 {
		return fmt.Errorf("HTTP %d", r.StatusCode)
	}
	return nil
}

// exclusive notes in a shared file when another job ran during this one.
func (*Context) exclusive(job *work.Job, next work.NextMiddlewareFunc) error {
	file := os.Getenv("SHARED_DIR") + "/running"
	os.WriteFile(file, []byte(job.ID), 0o666)
	err := next()
	if b, _ := os.ReadFile(file); string(b) != job.ID {
		os.WriteFile(os.Getenv("SHARED_DIR")+"/overlap", fmt.Appendf(nil, "job %s ran during job %s\n", b, job.ID), 0o666)
	}
	return err
}

func main() {
	if len(os.Args) > 1 {
		enqueuer := work.NewEnqueuer("app", pool)
		for n := 1; ; n++ {
			if _, err := enqueuer.Enqueue("charge", work.Q{"n": n}); err == nil {
				f, _ := os.OpenFile(os.Getenv("SHARED_DIR")+"/queued", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
				fmt.Fprintf(f, "/order/%d\n", n)
				f.Close()
			}
			time.Sleep(3 * time.Second)
		}
	}
	p := work.NewWorkerPool(Context{}, 2, "app", pool)
	p.Middleware((*Context).exclusive)
	p.JobWithOptions("charge", work.JobOptions{MaxConcurrency: 1, MaxFails: 20}, (*Context).Charge)
	p.Start()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, os.Interrupt, syscall.SIGTERM)
	<-stop
	p.Stop()
}
