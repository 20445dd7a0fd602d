// Runs franz-go's kfake, which implements a Kafka cluster in one process. Start it with tests/kafka/cluster.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	options, err := parse(os.Args[1:])
	if err == nil {
		_, err = kfake.NewCluster(options...)
	}
	if err != nil {
		log.Fatal("ERROR ", err)
	}
	// The launcher waits for the line that Kafka logs.
	fmt.Println("Kafka Server started")
	select {}
}

// parse reads the path of a server.properties file, and the port of each node.
func parse(arguments []string) ([]kfake.Opt, error) {
	if len(arguments) < 2 {
		return nil, errors.New("usage: kfake PROPERTIES PORT [PORT]")
	}
	text, err := os.ReadFile(arguments[0])
	if err != nil {
		return nil, err
	}
	properties := map[string]string{"num.partitions": "1"}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[key] = value
	}
	partitions, err := strconv.Atoi(properties["num.partitions"])
	if err != nil {
		return nil, fmt.Errorf("num.partitions: %w", err)
	}
	ports := make([]int, len(arguments)-1)
	for node, port := range arguments[1:] {
		if ports[node], err = strconv.Atoi(port); err != nil {
			return nil, fmt.Errorf("port: %w", err)
		}
	}
	options := []kfake.Opt{
		kfake.Ports(ports...),
		kfake.ListenFn(listen),
		kfake.BrokerConfigs(properties),
		kfake.DefaultNumPartitions(partitions),
		kfake.WithLogger(kfake.BasicLogger(os.Stdout, kfake.LogLevelInfo)),
	}
	if properties["auto.create.topics.enable"] != "false" {
		options = append(options, kfake.AllowAutoTopicCreation())
	}
	return options, nil
}
