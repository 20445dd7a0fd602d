package main

import (
	"context"
	"log"
	"time"

	"github.com/IBM/sarama"
)

func runSarama(ctx context.Context, bootstrap, name string) {
	brokers := []string{bootstrap}
	for codec := sarama.CompressionNone; codec <= sarama.CompressionZSTD; codec++ {
		config := saramaConfig(name)
		config.Producer.Compression = codec
		check(codec.String(), saramaRoundTrip(ctx, brokers, config, name+"-"+codec.String()))
	}

	// Sarama chooses its API versions from this setting, so the newest ones get a turn too.
	config := saramaConfig(name)
	config.Version = sarama.MaxVersion
	config.Producer.Transaction.ID = "transaction-" + name
	topic := name + "-transactional"
	check("transactional", saramaRoundTrip(ctx, brokers, config, topic))

	admin, err := sarama.NewClusterAdmin(brokers, config)
	must(err)
	defer admin.Close()
	topics, err := admin.ListTopics()
	must(err)
	groups, err := admin.ListConsumerGroups()
	must(err)
	if topics[topic].NumPartitions == 0 || groups["group-"+topic] != "consumer" {
		log.Fatalf("%s or its group is not listed: %v, %v", topic, topics, groups)
	}
}

func saramaConfig(name string) *sarama.Config {
	config := sarama.NewConfig()
	config.ClientID = name
	config.Net.MaxOpenRequests = 1
	config.Metadata.Retry.Max = 100
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max = 100
	config.Producer.Flush.Messages = records
	config.Producer.Flush.Frequency = time.Second
	config.Consumer.Group.Rebalance.Retry.Max = 30
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

func saramaRoundTrip(ctx context.Context, brokers []string, config *sarama.Config, topic string) map[string]int {
	producer, err := sarama.NewSyncProducer(brokers, config)
	must(err)
	var messages []*sarama.ProducerMessage
	for i := range records {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(value(i))})
	}
	if producer.IsTransactional() {
		must(producer.BeginTxn())
	}
	must(producer.SendMessages(messages))
	if producer.IsTransactional() {
		must(producer.CommitTxn())
	}
	must(producer.Close())

	group, err := sarama.NewConsumerGroup(brokers, "group-"+topic, config)
	must(err)
	values := collector{}
	for len(values) < records {
		must(ctx.Err())
		must(group.Consume(ctx, []string{topic}, values))
	}
	must(group.Close())
	return values
}

// A collector counts the values in a topic with one partition, and ends the session when it has all of them.
type collector map[string]int

func (collector) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (collector) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (values collector) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		values[string(message.Value)]++
		session.MarkMessage(message, "")
		if len(values) == records {
			break
		}
	}
	return nil
}
