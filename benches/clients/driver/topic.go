package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"bench/records"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	retryInterval = 100 * time.Millisecond
	// How long a cluster may take to create a topic, or to serve a topic's records.
	clusterLimit = 3 * time.Minute
)

var background = context.Background()

var (
	firstName = time.Now().UnixMilli()
	nameCount atomic.Int64
)

// newName names a topic or a group. It counts from the start time, so the name is also new to a broker that is kept between runs.
func newName() string { return fmt.Sprint("bench-", firstName+nameCount.Add(1)) }

// admin sends requests to a cluster, without a link.
type admin struct {
	*kgo.Client
	seed kgo.Opt
}

func newAdmin(address string) (admin, error) {
	seed := kgo.SeedBrokers(address)
	client, err := kgo.NewClient(seed, kgo.RequestTimeoutOverhead(time.Minute), kgo.MetadataMinAge(retryInterval))
	if err != nil {
		return admin{}, err
	}
	return admin{client, seed}, nil
}

// startAtEarliest has a new share group read the records that exist already.
func (a admin) startAtEarliest(group string) error {
	return a.configureGroup(group, "share.auto.offset.reset", "earliest")
}

func (a admin) configureGroup(group, key, value string) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: group,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}
	response, err := request.RequestWith(background, a)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// A topic serves one row or draw.
type topic struct {
	admin
	row
	name string
}

func (a admin) createTopic(r row) (topic, error) { return a.createReplicatedTopic(r, 1) }

// createReplicatedTopic returns once every partition has its leader.
func (a admin) createReplicatedTopic(r row, replicas int, configs ...kmsg.CreateTopicsRequestTopicConfig) (topic, error) {
	t := topic{a, r, newName()}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: t.name, NumPartitions: int32(r.partitions), ReplicationFactor: int16(replicas), Configs: configs,
	}}
	response, err := request.RequestWith(background, a)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return t, err
	}
	_, err = t.awaitEnds()
	return t, err
}

func (t topic) delete() error {
	request := kmsg.NewPtrDeleteTopicsRequest()
	request.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &t.name}}
	response, err := request.RequestWith(background, t)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// ends returns the next offset of each partition.
func (t topic) ends() ([]int64, error) {
	partitions := make([]kmsg.ListOffsetsRequestTopicPartition, t.partitions)
	for i := range partitions {
		partitions[i] = kmsg.ListOffsetsRequestTopicPartition{Partition: int32(i), CurrentLeaderEpoch: -1, Timestamp: -1}
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name, Partitions: partitions}}
	response, err := request.RequestWith(background, t)
	if err != nil {
		return nil, err
	}
	ends := make([]int64, t.partitions)
	for _, partition := range response.Topics[0].Partitions {
		ends[partition.Partition] = partition.Offset
		err = errors.Join(err, kerr.ErrorForCode(partition.ErrorCode))
	}
	return ends, err
}

// awaitEnds is like ends, but waits until every partition has its leader.
func (t topic) awaitEnds() (ends []int64, err error) {
	err = retry(func() error {
		ends, err = t.ends()
		return err
	})
	return ends, err
}

// size returns the bytes that the brokers store, in all replicas.
func (t topic) size() (size int64, err error) {
	response, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(background, t)
	if err != nil {
		return 0, err
	}
	for _, dir := range response.Dirs {
		for _, stored := range dir.Topics {
			for _, partition := range stored.Partitions {
				if stored.Topic == t.name {
					size += partition.Size
				}
			}
		}
	}
	return size, nil
}

// fill writes the row's records with franz-go's default settings, or with these options.
func (t topic) fill(values records.Values, options ...kgo.Opt) error {
	client, err := kgo.NewClient(append([]kgo.Opt{t.seed, records.Compression(t.codec)}, options...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	promise := kgo.AbortingFirstErrPromise(client)
	for number := range t.records {
		key := binary.BigEndian.AppendUint64(nil, uint64(number))
		client.Produce(background, &kgo.Record{Topic: t.name, Key: key, Value: values.Of(number, t.valueLen)}, promise.Promise())
	}
	return promise.Err()
}

// abortRecords writes a transaction to a partition and aborts it, which leaves offsets without a record.
func (t topic) abortRecords(partition int32, count int) error {
	client, err := kgo.NewClient(t.seed, kgo.TransactionalID(t.name), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	aborted := make([]*kgo.Record, count)
	for i := range aborted {
		aborted[i] = &kgo.Record{Topic: t.name, Partition: partition}
	}
	if err := client.ProduceSync(background, aborted...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(background, kgo.TryAbort)
}

// verify checks that exactly the records from 0 to count follow the offsets `from`, in order within each partition.
func (t topic) verify(ctx context.Context, from []int64, values records.Values, count int) error {
	arrivals := values.Expect(count, t.valueLen)
	latest := make([]int, t.partitions)
	err := t.read(ctx, from, func(record *kgo.Record) error {
		number, err := arrivals.Check(record)
		if err != nil {
			return err
		}
		if number < latest[record.Partition] {
			return fmt.Errorf("record %d follows record %d", number, latest[record.Partition])
		}
		latest[record.Partition] = number
		return nil
	})
	if err == nil && !arrivals.Complete() {
		return fmt.Errorf("%d records were sent, but fewer are stored", count)
	}
	return err
}

func (t topic) readAll(visit func(*kgo.Record) error) error {
	ctx, cancel := context.WithTimeout(background, clusterLimit)
	defer cancel()
	return t.read(ctx, make([]int64, t.partitions), visit)
}

// read visits the records from the offsets `from` to the end of each partition.
func (t topic) read(ctx context.Context, from []int64, visit func(*kgo.Record) error) error {
	ends, err := t.awaitEnds()
	if err != nil {
		return err
	}
	unfinishedPartitions := 0
	offsets := map[int32]kgo.Offset{}
	for partition, end := range ends {
		if from[partition] < end {
			unfinishedPartitions++
		}
		offsets[int32(partition)] = kgo.NewOffset().At(from[partition])
	}
	client, err := kgo.NewClient(t.seed, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: offsets}), kgo.KeepControlRecords())
	if err != nil {
		return err
	}
	defer client.Close()
	for unfinishedPartitions > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("cannot read the topic back: %w", err)
		}
		for record := range fetches.RecordsAll() {
			// Only abortRecords writes transactions.
			if !record.Attrs.IsTransactional() {
				if err := visit(record); err != nil {
					return err
				}
			}
			// A killed sender's last requests can still add records.
			if record.Offset == ends[record.Partition]-1 {
				unfinishedPartitions--
			}
		}
	}
	return nil
}

// retry repeats a request until it succeeds, or clusterLimit has passed.
func retry(request func() error) error {
	for deadline := time.Now().Add(clusterLimit); ; time.Sleep(retryInterval) {
		if err := request(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
