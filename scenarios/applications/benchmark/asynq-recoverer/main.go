package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/hibiken/asynq"
)

func sendReceipt(ctx context.Context, task *asynq.Task) error {
	time.Sleep(500 * time.Millisecond)
	client := http.Client{Timeout: 5 * time.Second}
	reply, err := client.Post(os.Getenv("MAIL_URL")+"/send", "application/json", bytes.NewReader(task.Payload()))
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode != 200 {
		return fmt.Errorf("mail answered %d", reply.StatusCode)
	}
	return nil
}

func main() {
	redis := asynq.RedisClientOpt{Addr: os.Getenv("REDIS_HOST") + ":6379"}
	if os.Args[1] == "enqueue" {
		client := asynq.NewClient(redis)
		for order := 1; order <= 8; order++ {
			if _, err := client.Enqueue(asynq.NewTask("receipt", []byte(fmt.Sprintf(`{"order":%d}`, order)))); err != nil {
				log.Fatal(err)
			}
		}
		return
	}
	mux := asynq.NewServeMux()
	mux.HandleFunc("receipt", sendReceipt)
	if err := asynq.NewServer(redis, asynq.Config{Concurrency: 1}).Run(mux); err != nil {
		log.Fatal(err)
	}
}
