// Writes a key for each line of its input, with go-redis as a client of Sentinel.
//
// Usage: go-redis CA PORT...
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	authority, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(authority)
	var nodes []string
	for _, port := range os.Args[2:] {
		nodes = append(nodes, "127.0.0.1:"+port)
	}
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		SentinelAddrs:    nodes,
		MasterName:       "any",
		Username:         "jobs",
		Password:         "PASSWORD",
		SentinelUsername: "jobs",
		SentinelPassword: "PASSWORD",
		TLSConfig:        &tls.Config{RootCAs: authorities},
	})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		for {
			err := client.Set(context.Background(), lines.Text(), "go-redis", 0).Err()
			if err == nil {
				break
			}
			var reply redis.Error
			if errors.As(err, &reply) {
				log.Fatal(err)
			}
			time.Sleep(200 * time.Millisecond)
		}
		fmt.Println("done", lines.Text())
	}
}
