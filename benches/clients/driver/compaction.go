package main

import (
	"encoding/binary"
	"errors"
	"time"

	"bench/records"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// With these settings, a record with a later timestamp starts a new segment, and the log cleaner compacts the earlier segments.
var promptCompaction = []kmsg.CreateTopicsRequestTopicConfig{
	{Name: "cleanup.policy", Value: new("compact")},
	{Name: "segment.ms", Value: new("1")},
	{Name: "min.cleanable.dirty.ratio", Value: new("0")},
}

// fillAndCompact writes the input, with outdated records in the first record's partition. It returns once the log cleaner has
// removed the outdated records.
func (t topic) fillAndCompact(d draw, in input) error {
	client, err := kgo.NewClient(t.seed, records.Compression(d.codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	partitions := t.recordsByPartition(in[:len(in)-1])
	compacted := max(in[0].partition, 0)
	partitions[compacted] = withOutdated(partitions[compacted], d.compactedRecords)
	promise := kgo.AbortingFirstErrPromise(client)
	for _, partition := range partitions {
		for _, record := range partition {
			client.Produce(background, record, promise.Promise())
		}
	}
	if err := promise.Err(); err != nil {
		return err
	}
	// The last record starts a new segment.
	last := t.newRecord(in, len(in)-1, compacted)
	last.Timestamp = time.Now()
	if err := client.ProduceSync(background, last).FirstErr(); err != nil {
		return err
	}
	return retry(func() error { return t.readAll(refuseOutdated) })
}

func (t topic) recordsByPartition(in input) [][]*kgo.Record {
	partitions := make([][]*kgo.Record, t.partitions)
	for number, r := range in {
		if r.partition == anyPartition {
			r.partition = int32(number % t.partitions)
		}
		partitions[r.partition] = append(partitions[r.partition], t.newRecord(in, number, r.partition))
	}
	return partitions
}

func (t topic) newRecord(in input, number int, partition int32) *kgo.Record {
	key := binary.BigEndian.AppendUint64(nil, uint64(number))
	return &kgo.Record{Topic: t.name, Partition: partition, Timestamp: in[number].timestamp, Key: key, Value: in[number].value}
}

// withOutdated spreads count empty records evenly. Each has the key of the next current record.
func withOutdated(current []*kgo.Record, count int) (all []*kgo.Record) {
	for i, record := range current {
		for range count*(i+1)/len(current) - count*i/len(current) {
			outdated := *record
			outdated.Value = []byte{}
			all = append(all, &outdated)
		}
		all = append(all, record)
	}
	return all
}

func refuseOutdated(record *kgo.Record) error {
	if len(record.Value) == 0 {
		return errors.New("the topic has not been compacted")
	}
	return nil
}
