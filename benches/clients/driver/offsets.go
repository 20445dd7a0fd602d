package main

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkFinished returns an error unless the brokers know that a group has finished all records of the topic.
func (t topic) checkFinished(group string, r role) error {
	ends, err := t.ends()
	if err != nil {
		return err
	}
	var finished map[int32]int64
	if r.isShareMember() {
		finished, err = t.acknowledgedCounts(group, ends)
	} else {
		finished, err = t.committedOffsets(group)
	}
	if err != nil {
		return err
	}
	for partition, end := range ends {
		if count := max(finished[int32(partition)], 0); count != end {
			return fmt.Errorf("the group has finished %d of the %d offsets of partition %d", count, end, partition)
		}
	}
	return nil
}

// acknowledgedCounts uses the lag, because the start offset that Kafka stores can trail the acknowledgements.
func (t topic) acknowledgedCounts(group string, ends []int64) (map[int32]int64, error) {
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	response, err := request.RequestWith(background, t)
	if err != nil {
		return nil, err
	}
	counts := map[int32]int64{}
	for _, described := range response.Groups[0].Topics {
		for _, partition := range described.Partitions {
			counts[partition.Partition] = partition.StartOffset
			if partition.ErrorCode == 0 && partition.Lag >= 0 {
				counts[partition.Partition] = ends[partition.Partition] - partition.Lag
			}
		}
	}
	return counts, kerr.ErrorForCode(response.Groups[0].ErrorCode)
}

func (t topic) committedOffsets(group string) (map[int32]int64, error) {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Groups = []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}
	response, err := request.RequestWith(background, t)
	if err != nil {
		return nil, err
	}
	offsets := map[int32]int64{}
	for _, committed := range response.Groups[0].Topics {
		for _, partition := range committed.Partitions {
			offsets[partition.Partition] = partition.Offset
		}
	}
	return offsets, kerr.ErrorForCode(response.Groups[0].ErrorCode)
}
