package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	// Above the default of limits.buffer, so that the second topic's name lies beyond it.
	oversizedLen = 3 << 20
	batchLimit   = 16 << 20
	perTopic     = 3
)

var oversizedValue = bytes.Repeat([]byte("0123456789abcdef"), oversizedLen/16)

// The gateway may pad such messages, and Sarama refuses bytes after a response. Kafka 2.3 has no tagged fields, 2.8 has no
// topic IDs in Fetch, and the newest versions have both.
func runOversized(ctx context.Context, bootstrap, name string) {
	for _, release := range []struct {
		sarama sarama.KafkaVersion
		franz  *kversion.Versions
	}{
		{sarama.V2_3_0_0, kversion.V2_3_0()},
		{sarama.V2_8_0_0, kversion.V2_8_0()},
		{sarama.MaxVersion, kversion.Stable()},
	} {
		config := sarama.NewConfig()
		config.Version = release.sarama
		// Describing 3,000 topics takes seconds of CPU time, so a busy machine can exceed the default of 30 s.
		config.Net.ReadTimeout = 3 * time.Minute
		config.Metadata.Retry.Max = 100
		config.Producer.MaxMessageBytes = batchLimit
		config.Producer.Return.Successes = true
		config.Producer.Retry.Max = 100
		config.Producer.Flush.Frequency = 500 * time.Millisecond
		config.Consumer.Return.Errors = true
		client, err := sarama.NewClient([]string{bootstrap}, config)
		must(err)
		franz := []kgo.Opt{kgo.SeedBrokers(bootstrap), kgo.MaxVersions(release.franz)}

		// The other clients take a dot in a topic's name for a tenant's prefix that has leaked.
		version := strings.ReplaceAll(config.Version.String(), ".", "-")
		topics := []string{name + "-a-" + version, name + "-b-" + version}
		createOnOneBroker(client, topics)
		produceWithSarama(client, topics)
		produceWithFranz(ctx, franz, topics)
		consumeWithSarama(ctx, client, topics)
		consumeWithFranz(ctx, franz, topics)
		describeManyTimes(client, topics[0])
		must(client.Close())
		fmt.Println("good: the versions of Kafka", config.Version)
	}
}

func createOnOneBroker(client sarama.Client, topics []string) {
	admin, err := sarama.NewClusterAdminFromClient(client)
	must(err)
	limit := fmt.Sprint(batchLimit)
	for _, topic := range topics {
		must(admin.CreateTopic(topic, &sarama.TopicDetail{
			NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: map[int32][]int32{0: {1}},
			ConfigEntries: map[string]*string{"max.message.bytes": &limit},
		}, false))
	}
}

func produceWithSarama(client sarama.Client, topics []string) {
	producer, err := sarama.NewSyncProducerFromClient(client)
	must(err)
	for range perTopic {
		var messages []*sarama.ProducerMessage
		for _, topic := range topics {
			messages = append(messages, &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(oversizedValue)})
		}
		must(producer.SendMessages(messages))
	}
	must(producer.Close())
}

func produceWithFranz(ctx context.Context, options []kgo.Opt, topics []string) {
	client := connect(append(options, kgo.ManualFlushing(), kgo.ProducerBatchMaxBytes(batchLimit),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	defer client.Close()
	for range perTopic {
		for _, topic := range topics {
			client.Produce(ctx, &kgo.Record{Topic: topic, Value: oversizedValue}, func(_ *kgo.Record, err error) { must(err) })
		}
		must(client.Flush(ctx))
	}
}

func consumeWithSarama(ctx context.Context, client sarama.Client, topics []string) {
	consumer, err := sarama.NewConsumerFromClient(client)
	must(err)
	var partitions []sarama.PartitionConsumer
	for _, topic := range topics {
		partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
		must(err)
		partitions = append(partitions, partition)
	}
	for _, partition := range partitions {
		for range 2 * perTopic {
			select {
			case message := <-partition.Messages():
				checkOversized(message.Value)
			case err := <-partitions[0].Errors():
				panic(err)
			case <-ctx.Done():
				panic(ctx.Err())
			}
		}
	}
	for _, partition := range partitions {
		must(partition.Close())
	}
}

func consumeWithFranz(ctx context.Context, options []kgo.Opt, topics []string) {
	client := connect(append(options, kgo.ConsumeTopics(topics...))...)
	defer client.Close()
	for count := 0; count < 2*perTopic*len(topics); {
		fetches := client.PollFetches(ctx)
		must(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { checkOversized(record.Value) })
		count += fetches.NumRecords()
	}
}

// The response is as large as the one for 3,000 topics.
func describeManyTimes(client sarama.Client, topic string) {
	broker, err := client.Leader(topic, 0)
	must(err)
	resources := slices.Repeat([]*sarama.ConfigResource{{Type: sarama.TopicResource, Name: topic}}, 3000)
	request := &sarama.DescribeConfigsRequest{Version: 2, Resources: resources}
	if client.Config().Version.IsAtLeast(sarama.V2_8_0_0) {
		request.Version = 4
	}
	response, err := broker.DescribeConfigs(request)
	must(err)
	if len(response.Resources) != len(resources) {
		log.Fatalf("%d topics were described", len(response.Resources))
	}
	for _, resource := range response.Resources {
		if resource.Name != topic || len(resource.Configs) == 0 {
			log.Fatalf("a wrong description of %s: %+v", topic, resource)
		}
	}
}

func checkOversized(value []byte) {
	if !bytes.Equal(value, oversizedValue) {
		log.Fatalf("a value of %d bytes has changed", len(value))
	}
}
