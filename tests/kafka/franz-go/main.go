// A franz-go member of a consumer group (KIP-848), which prints each value until SIGTERM.
//
//	member BOOTSTRAP GROUP TOPIC
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ConsumerGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[3]),
		kgo.ServerSideBalancer(), kgo.AutoCommitInterval(time.Second), kgo.FetchMaxWait(500*time.Millisecond),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for running.Err() == nil {
		client.PollFetches(running).EachRecord(func(record *kgo.Record) { fmt.Printf("%s\n", record.Value) })
	}
}
