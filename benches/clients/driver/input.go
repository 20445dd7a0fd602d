package main

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"time"

	"bench/records"
)

const (
	// The sender chooses the partition from the key.
	anyPartition = -1
	// The share of the records that are sent to a busy partition.
	busyShare = 0.9
)

// An input holds the records of a draw. A record's index is its number, and its key.
type input []inputRecord

type inputRecord struct {
	partition int32
	timestamp time.Time
	value     []byte
}

func newInput(d draw) input {
	source := rand.NewChaCha8([32]byte(binary.BigEndian.AppendUint64(make([]byte, 24), d.seed)))
	random := rand.New(source)
	timestamp := time.Now()
	if d.isOld {
		timestamp = timestamp.Add(-oldAge)
	}
	busyPartition := random.Int32N(int32(d.partitions))
	in := make(input, len(d.valueLens))
	for number, valueLen := range d.valueLens {
		in[number] = inputRecord{anyPartition, timestamp, newValue(source, d.content, valueLen)}
		if d.hasBusyPartition && random.Float64() < busyShare {
			in[number].partition = busyPartition
		}
	}
	switch d.event {
	case oversizedRecord:
		in[d.eventRecord].value = newValue(source, randomContent, d.batchLimit)
	case futureRecord:
		in[d.eventRecord].timestamp = time.Now().AddDate(1, 0, 0)
	}
	return in
}

func newValue(source *rand.ChaCha8, c content, length int) (value []byte) {
	switch c {
	case randomContent:
		value = make([]byte, length)
		must(source.Read(value))
	case jsonContent:
		for random := rand.New(source); len(value) < length; {
			value = records.AppendReading(value, random)
		}
	case repetitiveContent:
		const sample = "21.5,"
		value = bytes.Repeat([]byte(sample), length/len(sample)+1)
	}
	return value[:length]
}

// encode returns the file that the programs read. Each record has a partition (int32), a timestamp in milliseconds (int64), the
// length of its value (uint32), and the value. The numbers are big-endian.
func (in input) encode() (file []byte) {
	for _, record := range in {
		file = binary.BigEndian.AppendUint32(file, uint32(record.partition))
		file = binary.BigEndian.AppendUint64(file, uint64(record.timestamp.UnixMilli()))
		file = binary.BigEndian.AppendUint32(file, uint32(len(record.value)))
		file = append(file, record.value...)
	}
	return file
}
