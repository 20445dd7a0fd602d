// The benchmark's program for franz-go. `run` describes its arguments and output.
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

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	topic    = "bench"
	valueLen = 100
)

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: produce|consume BROKER COUNT OFFSET QUEUE")
	}
	var correct int
	var start time.Time
	if broker := kgo.SeedBrokers(os.Args[2]); os.Args[1] == "produce" {
		correct, start = produce(broker, argument(3), argument(5))
	} else {
		correct, start = consume(broker, argument(3), argument(4))
	}
	fmt.Println(correct, time.Since(start).Seconds())
}

func produce(broker kgo.Opt, count, queue int) (stored int, start time.Time) {
	options := []kgo.Opt{
		broker,
		kgo.ProducerLinger(5 * time.Millisecond),
		kgo.ProducerBatchMaxBytes(256 << 10),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	}
	if queue > 0 {
		options = append(options, kgo.MaxBufferedRecords(queue))
	}
	client, err := kgo.NewClient(options...)
	check(err)
	// Reusing records spares the garbage collector.
	pool := sync.Pool{New: func() any { return &kgo.Record{Topic: topic, Value: make([]byte, valueLen)} }}
	delivered := func(record *kgo.Record, err error) {
		check(err)
		stored++
		pool.Put(record)
	}
	for number := range count {
		record := pool.Get().(*kgo.Record)
		record.Timestamp = time.Time{} // so that the client sets it
		binary.NativeEndian.PutUint64(record.Value, uint64(number))
		client.Produce(context.Background(), record, delivered)
		if number == 0 {
			check(client.Flush(context.Background()))
			start = time.Now()
		}
	}
	check(client.Flush(context.Background()))
	return stored, start
}

func consume(broker kgo.Opt, count, offset int) (correct int, start time.Time) {
	partitions := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(int64(offset))}}
	client, err := kgo.NewClient(broker, kgo.ConsumePartitions(partitions), kgo.FetchMaxPartitionBytes(1<<20))
	check(err)
	for number := 0; number < count; {
		fetches := client.PollFetches(context.Background())
		check(fetches.Err())
		if number == 0 {
			start = time.Now()
		}
		fetches.EachRecord(func(record *kgo.Record) {
			if len(record.Value) == valueLen && binary.NativeEndian.Uint64(record.Value) == uint64(number) {
				correct++
			}
			number++
		})
	}
	return correct, start
}

func argument(index int) int {
	number, err := strconv.Atoi(os.Args[index])
	check(err)
	return number
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
