package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

func runFranz(ctx context.Context, bootstrap, name string) {
	common := []kgo.Opt{kgo.SeedBrokers(bootstrap), kgo.ClientID(name), kgo.AllowAutoTopicCreation()}
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	for codec, option := range codecs {
		topic := name + "-" + codec
		client := connect(append(common, kgo.ProducerBatchCompression(option))...)
		produce(ctx, client, topic)
		client.Close()
		check(codec, consume(ctx, common, topic))
	}

	topic := name + "-transactional"
	client := connect(append(common, kgo.TransactionalID("transaction-"+name))...)
	must(client.BeginTransaction())
	produce(ctx, client, topic)
	must(client.EndTransaction(ctx, kgo.TryCommit))
	client.Close()
	check("transactional", consume(ctx, common, topic))
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(options...)
	must(err)
	return client
}

func produce(ctx context.Context, client *kgo.Client, topic string) {
	for i := range records {
		record := &kgo.Record{Topic: topic, Value: value(i)}
		client.Produce(ctx, record, func(_ *kgo.Record, err error) { must(err) })
	}
	must(client.Flush(ctx))
}

func consume(ctx context.Context, common []kgo.Opt, topic string) map[string]int {
	client := connect(append(common, kgo.ConsumerGroup("group-"+topic), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	defer client.Close()
	values := map[string]int{}
	for len(values) < records {
		fetches := client.PollFetches(ctx)
		must(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { values[string(record.Value)]++ })
	}
	return values
}
