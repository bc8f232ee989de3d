// Uses one feature of go-redis, and tries again after every error.
//
// usage: feature plain|pipeline|transaction|blocking|subscribe|ssubscribe [tuned]
//
// It fails if the feature does not work within 25 s after SIGTERM. Without `tuned`, all settings are the defaults.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	pause    = 250 * time.Millisecond
	patience = 25 * time.Second
	// A tuned subscriber subscribes again after this long without a message. Quiet channels need a heartbeat for that.
	silence = 5 * time.Second
)

var (
	ctx     = context.Background()
	feature = os.Args[1]
	isTuned = os.Args[len(os.Args)-1] == "tuned"
	// Programs that share a cluster need different names.
	name = cmp.Or(os.Getenv("KEY_NAME"), "go-"+feature)
	// One key on each of three shards. Only a pipeline uses them all.
	keys = []string{"{b}" + name, "{c}" + name, "{a}" + name}
	key  = keys[0]
)

func connect(tuned bool) *redis.ClusterClient {
	options := redis.ClusterOptions{Addrs: strings.Split(os.Getenv("REDRILL_NODES"), ",")}
	if tuned {
		options.ClusterStateReloadInterval = 5 * time.Second
		options.DialTimeout = time.Second
		options.DialerRetries = 1
	}
	return redis.NewClusterClient(&options)
}

// The sender is always tuned, so that a failure is that of the receiver.
func send() {
	for sender := connect(true); ; time.Sleep(pause) {
		switch feature {
		case "blocking":
			sender.RPush(ctx, key, "x")
		case "subscribe":
			sender.Publish(ctx, key, "x")
		case "ssubscribe":
			sender.SPublish(ctx, key, "x")
		default:
			return
		}
	}
}

// Returns only if the subscription has ended, or if it is tuned and silent.
func receive(pubsub *redis.PubSub, results chan<- error) error {
	defer pubsub.Close()
	for messages := pubsub.Channel(); ; {
		select {
		case _, isOpen := <-messages:
			if !isOpen {
				return redis.ErrClosed
			}
			results <- nil
		case <-time.After(silence):
			if isTuned {
				return errors.New("no message")
			}
		}
	}
}

func use(client *redis.ClusterClient, results chan<- error) {
	for {
		var err error
		switch feature {
		case "plain":
			err = client.Set(ctx, key, "x", 0).Err()
		case "pipeline":
			pipeline := client.Pipeline()
			for _, key := range keys {
				pipeline.Set(ctx, key, "x", 0)
			}
			_, err = pipeline.Exec(ctx)
		case "transaction":
			transaction := client.TxPipeline()
			transaction.Set(ctx, key, "x", 0)
			transaction.Get(ctx, key)
			_, err = transaction.Exec(ctx)
		case "blocking":
			err = client.BLPop(ctx, 2*time.Second, key).Err()
		case "subscribe":
			err = receive(client.Subscribe(ctx, key), results)
		case "ssubscribe":
			err = receive(client.SSubscribe(ctx, key), results)
		default:
			panic("unknown feature: " + feature)
		}
		results <- err
		if err != nil || feature != "blocking" {
			time.Sleep(pause)
		}
	}
}

func main() {
	over, results := make(chan os.Signal, 1), make(chan error)
	signal.Notify(over, syscall.SIGTERM)
	go send()
	go use(connect(isTuned), results)
	var deadline <-chan time.Time
	var problem error
	var gap time.Duration
	for workedAt := time.Now(); ; {
		select {
		case <-over:
			deadline = time.After(patience)
		case <-deadline:
			if problem == nil {
				problem = errors.New("no reply or message")
			}
			fmt.Println("stuck:", problem)
			os.Exit(1)
		case problem = <-results:
			if problem != nil {
				continue
			}
			gap, workedAt = max(gap, time.Since(workedAt)), time.Now()
			if deadline != nil {
				fmt.Printf("longest gap: %.1f s\n", gap.Seconds())
				return
			}
		}
	}
}
