// go-redis, which hears its own numbers. ../../listeners.ts describes its output.
//
// Usage: go-redis URL PAUSE_MS NAME
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	channel := os.Args[3] + ":numbers"
	options := must(redis.ParseURL(os.Args[1]))
	// The timeout of docs/from-redis/clients.md.
	options.ReadTimeout = 15 * time.Second
	client := redis.NewClient(options)
	for stream, pubsub := range map[string]*redis.PubSub{
		"channel": client.Subscribe(ctx, channel),
		"pattern": client.PSubscribe(ctx, os.Args[3]+":n*"),
		"shard":   client.SSubscribe(ctx, channel),
	} {
		must(pubsub.Receive(ctx))
		go func(stream string, messages <-chan *redis.Message) {
			for message := range messages {
				fmt.Println(stream, message.Payload)
			}
		}(stream, pubsub.Channel())
	}
	pause := must(time.ParseDuration(os.Args[2] + "ms"))
	for number := 1; ; number++ {
		must(client.Publish(ctx, channel, number).Result())
		must(client.SPublish(ctx, channel, number).Result())
		time.Sleep(pause)
	}
}
