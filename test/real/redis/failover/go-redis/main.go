// Runs the commands that arrive as lines of JSON, with go-redis as a client of Redis Cluster.
//
// Usage: go-redis CA_FILE USER PASSWORD PORT...
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"

	"github.com/redis/go-redis/v9"
)

func run(client *redis.ClusterClient, commands [][]any) (any, error) {
	ctx := context.Background()
	if len(commands) == 1 {
		return client.Do(ctx, commands[0]...).Result()
	}
	results, err := client.TxPipelined(ctx, func(pipeline redis.Pipeliner) error {
		for _, command := range commands {
			pipeline.Do(ctx, command...)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	replies := make([]any, len(results))
	for index, result := range results {
		replies[index] = result.(*redis.Cmd).Val()
	}
	return replies, nil
}

func main() {
	addresses := make([]string, 0, len(os.Args)-4)
	for _, port := range os.Args[4:] {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	authority, err := os.ReadFile(os.Args[1])
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:     addresses,
		TLSConfig: &tls.Config{RootCAs: roots},
		Username:  os.Args[2],
		Password:  os.Args[3],
	})
	answers := json.NewEncoder(os.Stdout)
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var commands [][]any
		if err := json.Unmarshal(lines.Bytes(), &commands); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		answer := map[string]any{}
		if reply, err := run(client, commands); err != nil {
			answer["error"] = err.Error()
		} else {
			answer["reply"] = reply
		}
		if err := answers.Encode(answer); err != nil {
			os.Exit(1)
		}
	}
}
