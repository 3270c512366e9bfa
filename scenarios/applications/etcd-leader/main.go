// The leader numbers invoices. A former leader may still write, unless PostgreSQL checks its fencing token.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func main() {
	log.Fatal(lead(context.Background(), os.Getenv("FIXED") == "1"))
}

func lead(ctx context.Context, isFenced bool) error {
	db, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	etcd, err := clientv3.NewFromURLs(strings.Split(os.Getenv("ETCD_ENDPOINTS"), ","))
	if err != nil {
		return err
	}
	session, err := concurrency.NewSession(etcd, concurrency.WithTTL(3))
	if err != nil {
		return err
	}
	election := concurrency.NewElection(session, "/invoices")
	if err := election.Campaign(session.Ctx(), os.Getenv("WORKER_NAME")); err != nil {
		return err
	}

	// A later leader has a higher revision. The row of the fence stays locked until the commit.
	transact := func(work func(pgx.Tx) error) error {
		return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
			if isFenced {
				tag, err := tx.Exec(ctx, "UPDATE fence SET token = $1 WHERE token <= $1", election.Rev())
				if err != nil || tag.RowsAffected() == 0 {
					return errors.Join(errors.New("the token was not accepted"), err)
				}
			}
			return work(tx)
		})
	}

	// The read is fenced too. Otherwise the former leader could still write after it.
	var number int64
	err = transact(func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, "SELECT coalesce(max(number), 0) FROM invoices").Scan(&number)
	})
	for err == nil {
		select {
		case <-session.Done():
			return errors.New("the session has expired")
		case <-time.After(time.Second):
		}
		number++
		err = transact(func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "INSERT INTO invoices VALUES ($1)", number)
			return err
		})
	}
	return err
}
