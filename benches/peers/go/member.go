package main

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	ackGap    = 0
	ackAccept = 1
)

// member selects and acknowledges acquired records, like benches/workloads/member.rs.
type member struct {
	ranges []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	acks   []acknowledgement
}

type acknowledgement struct {
	first, last int64
	kind        int8
}

func (m *member) consume(message []byte) (sum int64) {
	response := kmsg.ShareFetchResponse{Version: 1}
	check(response.UnsafeReadFrom(message))
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			m.ranges = topic.Partitions[i].AcquiredRecords
			m.acks = m.acks[:0]
			sum += selectedRecords(topic.Partitions[i].Records, m)
			m.accept(math.MaxInt64)
			for _, ack := range m.acks {
				sum += ack.last - ack.first + 1
			}
		}
	}
	return sum
}

// accept accepts a record if it is acquired, and marks the acquired offsets before it as gaps.
func (m *member) accept(offset int64) bool {
	for len(m.ranges) > 0 && m.ranges[0].FirstOffset <= offset {
		current := &m.ranges[0]
		if current.FirstOffset < offset && current.FirstOffset <= current.LastOffset {
			m.acknowledge(current.FirstOffset, min(current.LastOffset, offset-1), ackGap)
		}
		if offset <= current.LastOffset {
			m.acknowledge(offset, offset, ackAccept)
			current.FirstOffset = offset + 1
			return true
		}
		m.ranges = m.ranges[1:]
	}
	return false
}

func (m *member) acknowledge(first, last int64, kind int8) {
	if n := len(m.acks) - 1; n >= 0 && m.acks[n].kind == kind && m.acks[n].last == first-1 {
		m.acks[n].last = last
	} else {
		m.acks = append(m.acks, acknowledgement{first, last, kind})
	}
}
