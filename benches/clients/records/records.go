// Package records defines the benchmark's records. A record's key is its number, which also selects its value.
package records

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	KeyLen = 8
	// ReadingLen is the length of one JSON reading. A longer value has several.
	ReadingLen = 100
	// Many more than fit into the history of lz4.
	readingCount = 4093
)

// Values holds the distinct readings, one after the other.
type Values []byte

// NewValues returns the same JSON readings on every call.
func NewValues() (values Values) {
	random := rand.New(rand.NewPCG(1, 2))
	for range readingCount {
		values = AppendReading(values, random)
	}
	return values
}

// AppendReading appends one JSON reading of ReadingLen bytes.
func AppendReading(to []byte, random *rand.Rand) []byte {
	reading := fmt.Sprintf(`{"sensor":"hall-%04d","trace":"%016x","celsius":%.2f,"humidity":%d,"state":"%s"}`,
		random.IntN(10000), random.Uint64(), 10+random.Float64()*20, 20+random.IntN(60), []string{"ok", "idle"}[random.IntN(2)])
	return fmt.Appendf(to, "%-*.*s", ReadingLen, ReadingLen, reading)
}

// Of returns the value of a record.
func (values Values) Of(number, valueLen int) []byte {
	return values[number*ReadingLen%(len(values)-valueLen+ReadingLen):][:valueLen]
}

// Compression returns the producer's option for a codec's name.
func Compression(codec string) kgo.Opt {
	codecs := map[string]kgo.CompressionCodec{
		"none":   kgo.NoCompression(),
		"gzip":   kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(),
		"lz4":    kgo.Lz4Compression(),
		"zstd":   kgo.ZstdCompression(),
	}
	return kgo.ProducerBatchCompression(codecs[codec])
}

// Arrivals tracks the records that a consumer has received.
type Arrivals struct {
	values          Values
	seen            []byte // one bit per record
	valueLen        int
	count, received int
}

// Expect waits for the records from 0 to count.
func (values Values) Expect(count, valueLen int) *Arrivals {
	return &Arrivals{values: values, seen: make([]byte, count/8+1), valueLen: valueLen, count: count}
}

// Complete reports whether every record has arrived.
func (a *Arrivals) Complete() bool { return a.received == a.count }

// Check returns the number of a record, or an error if it is wrong or repeated.
func (a *Arrivals) Check(record *kgo.Record) (int, error) {
	if len(record.Key) != KeyLen {
		return 0, fmt.Errorf("a key has %d bytes", len(record.Key))
	}
	number := binary.BigEndian.Uint64(record.Key)
	bit := byte(1) << (number % 8)
	if number >= uint64(a.count) || a.seen[number/8]&bit != 0 || !bytes.Equal(record.Value, a.values.Of(int(number), a.valueLen)) {
		return 0, fmt.Errorf("record %d is wrong or repeated", number)
	}
	a.seen[number/8] |= bit
	a.received++
	return int(number), nil
}
