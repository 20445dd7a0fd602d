package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These send each line of the input as a record, and print it once it is confirmed. spool.sh describes the lines and the records.
// With the setting consumer, group or transaction, they try that instead.
var lineProducers = map[string]func(bootstrap, topic string, settings []string){
	"franz-go": sendWithFranz,
	"sarama":   sendWithSarama,
}

var lowestOffset, highestOffset int64 = math.MaxInt64, math.MinInt64

func sendLines(bootstrap, client, topic string, settings []string) {
	lineProducers[client](bootstrap, topic, settings)
	fmt.Fprintln(os.Stderr, "offsets", lowestOffset, "to", highestOffset)
}

func readLines(send func(line, source, key []byte, timestamp time.Time)) {
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		words := strings.SplitN(input.Text(), " ", 4)
		milliseconds, err := strconv.ParseInt(words[2], 10, 64)
		must(err)
		send([]byte(input.Text()), []byte(words[0]), []byte(words[1]), time.UnixMilli(milliseconds))
	}
	must(input.Err())
}

func confirm(line []byte, offset int64) {
	fmt.Printf("%s\n", line)
	lowestOffset, highestOffset = min(lowestOffset, offset), max(highestOffset, offset)
}

func sendWithFranz(bootstrap, topic string, settings []string) {
	known := map[string][]kgo.Opt{
		"always-retry-eof": {kgo.AlwaysRetryEOF()},
		"consumer":         {kgo.ConsumeTopics(topic)},
		"group":            {kgo.ConsumeTopics(topic), kgo.ConsumerGroup("group")},
		"transaction":      {kgo.TransactionalID("transaction")},
	}
	options := []kgo.Opt{kgo.SeedBrokers(bootstrap)}
	for _, setting := range settings {
		options = append(options, known[setting]...)
	}
	client := connect(options...)
	defer client.Close()
	switch {
	case slices.Contains(settings, "consumer"), slices.Contains(settings, "group"):
		must(client.PollFetches(context.Background()).Err())
	case slices.Contains(settings, "transaction"):
		must(client.BeginTransaction())
	}
	readLines(func(line, source, key []byte, timestamp time.Time) {
		headers := []kgo.RecordHeader{{Key: "source", Value: source}, {Key: "empty", Value: []byte{}}, {Key: "null"}}
		record := &kgo.Record{Topic: topic, Key: key, Value: line, Headers: headers, Timestamp: timestamp}
		client.Produce(context.Background(), record, func(record *kgo.Record, err error) {
			must(err)
			confirm(record.Value, record.Offset)
		})
	})
	must(client.Flush(context.Background()))
}

func sendWithSarama(bootstrap, topic string, settings []string) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	brokers := []string{bootstrap}
	switch {
	case slices.Contains(settings, "consumer"):
		consumer, err := sarama.NewConsumer(brokers, config)
		must(err)
		_, err = consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
		must(err)
	case slices.Contains(settings, "group"):
		group, err := sarama.NewConsumerGroup(brokers, "group", config)
		must(err)
		must(group.Consume(context.Background(), []string{topic}, collector{}))
	case slices.Contains(settings, "transaction"):
		config = saramaConfig("sarama")
		config.Metadata.Retry = sarama.NewConfig().Metadata.Retry
		config.Producer.Transaction.ID = "transaction"
	}
	producer, err := sarama.NewAsyncProducer(brokers, config)
	must(err)
	var unconfirmed sync.WaitGroup
	go func() {
		readLines(func(line, source, key []byte, timestamp time.Time) {
			headers := []sarama.RecordHeader{
				{Key: []byte("source"), Value: source}, {Key: []byte("empty"), Value: []byte{}}, {Key: []byte("null")},
			}
			unconfirmed.Add(1)
			producer.Input() <- &sarama.ProducerMessage{
				Topic: topic, Key: sarama.ByteEncoder(key), Value: sarama.ByteEncoder(line), Headers: headers, Timestamp: timestamp,
			}
		})
		// Once it is closing, sarama may fail a batch instead of retrying it.
		unconfirmed.Wait()
		producer.AsyncClose()
	}()
	go func() {
		for err := range producer.Errors() {
			log.Fatal(err)
		}
	}()
	for message := range producer.Successes() {
		confirm(message.Value.(sarama.ByteEncoder), message.Offset)
		unconfirmed.Done()
	}
}
