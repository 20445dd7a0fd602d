// The benchmark's program for franz-go. `driver/measure.go` describes its arguments and output.
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"bench/records"

	"github.com/twmb/franz-go/pkg/kgo"
)

const recordsPerClockReading = 1024

var ctx = context.Background()

type task struct {
	broker, topic, codec, group string
	count, valueLen             int
	timeLimit                   time.Duration
	isTuned                     bool
	values                      records.Values
}

func main() {
	if len(os.Args) != 12 {
		log.Fatal("usage: WORK BROKER TOPIC PARTITIONS COUNT SECONDS CODEC SETTINGS GROUP VALUE_LEN VALUES")
	}
	t := task{
		broker:    os.Args[2],
		topic:     os.Args[3],
		count:     must(strconv.Atoi(os.Args[5])),
		timeLimit: must(time.ParseDuration(os.Args[6] + "s")),
		codec:     os.Args[7],
		isTuned:   os.Args[8] == "tuned",
		group:     os.Args[9],
		valueLen:  must(strconv.Atoi(os.Args[10])),
		values:    must(os.ReadFile(os.Args[11])),
	}
	var elapsed time.Duration
	switch work := os.Args[1]; work {
	case "produce", "latency":
		t.count, elapsed = t.produce(work == "latency")
	case "consume":
		elapsed = t.receive(t.client(kgo.ConsumeTopics(t.topic)), func(*kgo.Record) {})
	case "group":
		member := t.client(kgo.ConsumeTopics(t.topic), kgo.ConsumerGroup(t.group), kgo.ServerSideBalancer())
		elapsed = t.receive(member, func(*kgo.Record) {})
	case "share":
		elapsed = t.share()
	default:
		log.Fatal("unknown work ", work)
	}
	fmt.Println(t.count, elapsed.Seconds())
}

func (t task) client(options ...kgo.Opt) *kgo.Client {
	if t.isTuned {
		options = append(options, kgo.MaxBufferedRecords(500_000), kgo.FetchMaxPartitionBytes(50<<20))
	}
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(t.broker))...))
}

func (t task) produce(oneAtATime bool) (sent int, elapsed time.Duration) {
	client := t.client(records.Compression(t.codec))
	// Reusing records spares the garbage collector.
	pool := sync.Pool{New: func() any { return &kgo.Record{Topic: t.topic, Key: make([]byte, records.KeyLen)} }}
	delivered := func(record *kgo.Record, err error) {
		check(err)
		pool.Put(record)
	}
	start := time.Now()
	for ; sent < t.count && (sent%recordsPerClockReading != 0 || time.Since(start) < t.timeLimit); sent++ {
		record := pool.Get().(*kgo.Record)
		record.Timestamp = time.Time{} // so that the client sets it
		binary.BigEndian.PutUint64(record.Key, uint64(sent))
		record.Value = t.values.Of(sent, t.valueLen)
		if oneAtATime || sent == 0 {
			delivered(client.ProduceSync(ctx, record).First())
		} else {
			client.Produce(ctx, record, delivered)
		}
		if sent == 0 {
			start = time.Now()
		}
	}
	check(client.Flush(ctx))
	return sent, time.Since(start)
}

func (t task) share() time.Duration {
	confirm := kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) { check(results.Error()) })
	options := []kgo.Opt{kgo.ConsumeTopics(t.topic), kgo.ShareGroup(t.group), confirm}
	if t.isTuned {
		options = append(options, kgo.ShareMaxRecords(50_000))
	}
	client := t.client(options...)
	elapsed := t.receive(client, func(record *kgo.Record) { record.Ack(kgo.AckAccept) })
	check(client.FlushAcks(ctx))
	client.Close()
	return elapsed
}

func (t task) receive(client *kgo.Client, finish func(*kgo.Record)) time.Duration {
	var start time.Time
	for arrivals := t.values.Expect(t.count, t.valueLen); !arrivals.Complete(); {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		if start.IsZero() && !fetches.Empty() {
			start = time.Now()
		}
		fetches.EachRecord(func(record *kgo.Record) {
			must(arrivals.Check(record))
			finish(record)
		})
	}
	return time.Since(start)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
