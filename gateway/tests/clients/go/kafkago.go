package main

import (
	"context"
	"errors"
	"time"

	"github.com/segmentio/kafka-go"
)

// The Writer negotiates recent API versions. The Reader uses some of the oldest that Kafka accepts.
func runKafkaGo(ctx context.Context, bootstrap, name string) {
	for codec := range kafka.Zstd + 1 {
		topic := name + "-" + codec.String()
		writeKafkaGo(ctx, bootstrap, topic, codec)
		check(codec.String(), readKafkaGo(ctx, bootstrap, topic))
	}
}

func writeKafkaGo(ctx context.Context, bootstrap, topic string, codec kafka.Compression) {
	writer := kafka.Writer{
		Addr: kafka.TCP(bootstrap), Topic: topic, Compression: codec,
		RequiredAcks: kafka.RequireAll, AllowAutoTopicCreation: true, MaxAttempts: 30,
	}
	var messages []kafka.Message
	for i := range records {
		messages = append(messages, kafka.Message{Value: value(i)})
	}
	// The Writer does not wait for the topic that it creates.
	err := writer.WriteMessages(ctx, messages...)
	for errors.Is(err, kafka.UnknownTopicOrPartition) || errors.Is(err, kafka.LeaderNotAvailable) {
		time.Sleep(250 * time.Millisecond)
		err = writer.WriteMessages(ctx, messages...)
	}
	must(err)
	must(writer.Close())
}

func readKafkaGo(ctx context.Context, bootstrap, topic string) map[string]int {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: []string{bootstrap}, Topic: topic, GroupID: "group-" + topic, MaxWait: time.Second,
	})
	values := map[string]int{}
	for len(values) < records {
		message, err := reader.FetchMessage(ctx)
		must(err)
		values[string(message.Value)]++
		if len(values) == records {
			must(reader.CommitMessages(ctx, message))
		}
	}
	must(reader.Close())
	return values
}
