// go-redis as a client of the matrix, with default settings. ../../users.ts describes its input and output.
//
// Usage: go-redis plain|cluster|sentinel PORT...
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/redis/go-redis/v9"
)

func connect() redis.UniversalClient {
	var nodes []string
	for _, port := range os.Args[2:] {
		nodes = append(nodes, "127.0.0.1:"+port)
	}
	switch os.Args[1] {
	case "cluster":
		return redis.NewClusterClient(&redis.ClusterOptions{Addrs: nodes})
	case "sentinel":
		return redis.NewFailoverClient(&redis.FailoverOptions{SentinelAddrs: nodes, MasterName: "mymaster"})
	}
	return redis.NewClient(&redis.Options{Addr: nodes[0]})
}

func increment(ctx context.Context, client redis.UniversalClient, key, form string) error {
	switch form {
	case "single":
		return client.Incr(ctx, key).Err()
	case "overwrite":
		client.Set(ctx, key, -1, 0)
		return client.Set(ctx, key, 1, 0).Err()
	case "watch":
		return client.Watch(ctx, func(tx *redis.Tx) error {
			if err := tx.Get(ctx, key).Err(); err != nil && err != redis.Nil {
				return err
			}
			_, err := tx.TxPipelined(ctx, func(to redis.Pipeliner) error { return to.Incr(ctx, key).Err() })
			return err
		}, key)
	}
	commands := client.Pipeline()
	if form == "multi" {
		commands = client.TxPipeline()
	}
	commands.Get(ctx, key)
	commands.Publish(ctx, "other", key)
	reply := commands.Incr(ctx, key)
	if _, err := commands.Exec(ctx); reply.Val() == 0 && reply.Err() == nil {
		return err
	}
	return reply.Err()
}

func main() {
	ctx := context.Background()
	longLived := map[string]redis.UniversalClient{"old": connect(), "overwrite": connect(), "watch": connect()}
	go func() {
		for message := range connect().Subscribe(ctx, "news").Channel() {
			fmt.Println("heard", message.Payload)
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go func(words []string) {
			client := longLived[words[0]]
			if client == nil {
				client = connect()
				defer client.Close()
			}
			if err := increment(ctx, client, words[1], words[2]); err != nil {
				fmt.Println("failed", words[1], err)
			} else {
				fmt.Println("done", words[1])
			}
		}(strings.Fields(lines.Text()))
	}
}
