// Times franz-go's kmsg on the files in its arguments, which are named after their workloads.
//
// It does the work of benches/workloads, with kmsg's fastest readers, which do not copy strings. Each line of output has the
// workload, the way, the best time in nanoseconds, and the result.
package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	rounds   = 160
	minRound = time.Millisecond

	// Positions in a record batch.
	lengthEnd = 12
	crcEnd    = 21

	// The bits of a batch's attributes that name its codec.
	codecBits = 7
	// The bit that marks a control batch.
	controlBit = 0x20
)

var (
	castagnoli   = crc32.MakeTable(crc32.Castagnoli)
	decompressor = kgo.DefaultDecompressor()
)

func main() {
	for _, path := range os.Args[1:] {
		message, err := os.ReadFile(path)
		check(err)
		name, read := filepath.Base(path), offsetFetch
		switch {
		case strings.HasPrefix(name, "consume"):
			read = new(member).consume
		case strings.Contains(name, "ShareFetch"):
			read = shareFetch
		case name == "read Fetch":
			read = fetch
		case name == "read Produce":
			read = produce
		}
		fmt.Printf("%s\tfranz-go\t%.2f\t%d\n", name, bestTime(read, message), uint64(read(message)))
	}
}

func bestTime(read func([]byte) int64, message []byte) float64 {
	best, operations := math.Inf(1), 1
	for round := 0; round < rounds; {
		start := time.Now()
		for range operations {
			read(message)
		}
		if elapsed := time.Since(start); elapsed < minRound {
			operations *= 2
		} else {
			best = min(best, float64(elapsed)/float64(operations))
			round++
		}
	}
	return best
}

func offsetFetch(message []byte) (sum int64) {
	response := kmsg.OffsetFetchResponse{Version: 9}
	check(response.UnsafeReadFrom(message))
	for _, group := range response.Groups {
		for _, topic := range group.Topics {
			for i := range topic.Partitions {
				sum += topic.Partitions[i].Offset
			}
		}
	}
	return sum
}

func shareFetch(message []byte) (sum int64) {
	response := kmsg.ShareFetchResponse{Version: 1}
	check(response.UnsafeReadFrom(message))
	sum += int64(response.ThrottleMillis) + int64(response.ErrorCode)
	sum += int64(response.AcquisitionLockTimeoutMillis) + length(response.ErrorMessage)
	for _, topic := range response.Topics {
		sum += int64(topic.TopicID[0])
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			sum += int64(p.Partition) + int64(p.ErrorCode) + int64(p.AcknowledgeErrorCode)
			sum += length(p.ErrorMessage) + length(p.AcknowledgeErrorMessage)
			sum += int64(p.CurrentLeader.LeaderID) + int64(p.CurrentLeader.LeaderEpoch) + everyRecord(p.Records)
			for _, acquired := range p.AcquiredRecords {
				sum += acquired.FirstOffset + acquired.LastOffset + int64(acquired.DeliveryCount)
			}
		}
	}
	for _, node := range response.NodeEndpoints {
		sum += int64(node.NodeID) + int64(node.Port) + int64(len(node.Host)) + length(node.Rack)
	}
	return sum
}

func fetch(message []byte) (sum int64) {
	response := kmsg.FetchResponse{Version: 17}
	check(response.UnsafeReadFrom(message))
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			sum += int64(p.Partition) + int64(p.ErrorCode) + p.HighWatermark + everyRecord(p.RecordBatches)
		}
	}
	return sum
}

func produce(message []byte) (sum int64) {
	request := kmsg.ProduceRequest{Version: 12}
	check(request.UnsafeReadFrom(message))
	for _, topic := range request.Topics {
		for i := range topic.Partitions {
			sum += int64(topic.Partitions[i].Partition) + everyRecord(topic.Partitions[i].Records)
		}
	}
	return sum
}

func everyRecord(batches []byte) int64 {
	return selectedRecords(batches, nil)
}

// selectedRecords sums up the records that the member accepts, or all records if there is no member.
func selectedRecords(batches []byte, m *member) (sum int64) {
	var batch kmsg.RecordBatch
	var record kmsg.Record
	for len(batches) > 0 {
		check(batch.UnsafeReadFrom(batches))
		end := lengthEnd + batch.Length
		if crc32.Checksum(batches[crcEnd:end], castagnoli) != uint32(batch.CRC) {
			log.Fatal("a batch has a wrong CRC")
		}
		batches = batches[end:]
		if batch.Attributes&controlBit != 0 {
			continue
		}
		records, err := decompressor.Decompress(batch.Records, kgo.CompressionCodecType(batch.Attributes&codecBits))
		check(err)
		for range batch.NumRecords {
			size, prefix := binary.Varint(records)
			next := prefix + int(size)
			check(record.UnsafeReadFrom(records[:next]))
			records = records[next:]
			offset := batch.FirstOffset + int64(record.OffsetDelta)
			if m != nil && !m.accept(offset) {
				continue
			}
			sum += offset + batch.FirstTimestamp + record.TimestampDelta64
			sum += ends(record.Key) + ends(record.Value) + int64(len(record.Headers))
		}
	}
	return sum
}

// ends returns the sum of the first and the last byte.
func ends(bytes []byte) int64 {
	if len(bytes) == 0 {
		return 0
	}
	return int64(bytes[0]) + int64(bytes[len(bytes)-1])
}

func length(text *string) int64 {
	if text == nil {
		return 0
	}
	return int64(len(*text))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
