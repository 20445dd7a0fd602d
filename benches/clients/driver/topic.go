package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"bench/records"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var background = context.Background()

// admin sends requests straight to the only broker.
type admin struct {
	*kgo.Broker
	seed kgo.Opt
}

func newAdmin(address string) (admin, error) {
	seed := kgo.SeedBrokers(address)
	client, err := kgo.NewClient(seed, kgo.RequestTimeoutOverhead(time.Minute))
	if err != nil {
		return admin{}, err
	}
	return admin{client.SeedBrokers()[0], seed}, nil
}

// startAtEarliest has a new share group read the records that exist already.
func (a admin) startAtEarliest(group string) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: group,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	response, err := request.RequestWith(background, a)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// A topic serves one row.
type topic struct {
	admin
	row
	name string
}

// createTopic returns once every partition has its leader.
func (a admin) createTopic(r row) (topic, error) {
	t := topic{a, r, fmt.Sprint("bench-", time.Now().UnixMilli())}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: t.name, NumPartitions: int32(r.partitions), ReplicationFactor: 1}}
	response, err := request.RequestWith(background, a)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return t, err
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if _, err = t.ends(); err == nil || time.Now().After(deadline) {
			return t, err
		}
	}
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

// size returns the bytes that the broker stores.
func (t topic) size() (size int64, err error) {
	response, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(background, t)
	if err != nil {
		return 0, err
	}
	for _, stored := range response.Dirs[0].Topics {
		for _, partition := range stored.Partitions {
			if stored.Topic == t.name {
				size += partition.Size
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

// verify checks that exactly the records from 0 to count follow the offsets `from`, in order within each partition.
func (t topic) verify(ctx context.Context, from []int64, values records.Values, count int) error {
	ends, err := t.ends()
	if err != nil {
		return err
	}
	stored, offsets := 0, map[int32]kgo.Offset{}
	for partition, end := range ends {
		stored += int(end - from[partition])
		offsets[int32(partition)] = kgo.NewOffset().At(from[partition])
	}
	if stored != count {
		return fmt.Errorf("%d records were sent, but %d are stored", count, stored)
	}
	client, err := kgo.NewClient(t.seed, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: offsets}))
	if err != nil {
		return err
	}
	defer client.Close()
	latest := make([]int, t.partitions)
	for arrivals := values.Expect(count, t.valueLen); !arrivals.Complete(); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			number, err := arrivals.Check(record)
			if err != nil {
				return err
			}
			if number < latest[record.Partition] {
				return fmt.Errorf("record %d follows record %d", number, latest[record.Partition])
			}
			latest[record.Partition] = number
		}
	}
	return nil
}
