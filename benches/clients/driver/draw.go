package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"bench/records"
)

const (
	// A draw needs at most this long for its bytes, for its round trips, and for its pauses.
	workTime = 12 * time.Second

	minValueLen         = 10
	maxValueLen         = 20_000_000
	maxVolume           = 64_000_000
	maxRecords          = 50_000
	maxPartitions       = 2_000
	maxCompactedRecords = 5_000
	// Kafka 4.4 stops serving a partition that starts with more aborted records than its 2,000 record locks, whatever the client.
	maxAbortedRecords = 1_900
	// Brokers need too long to create the replicas of a larger topic.
	maxReplicatedPartitions = 100
	// Roughly what a partition costs in metadata, offsets and batch headers.
	bytesPerPartition = 500
	// More than a batch adds to its only value.
	batchOverhead = 100
	// What a share consumer acquires by default.
	recordsPerRoundTrip = 500

	// Kafka's default max.message.bytes, and a value that fits within the default limits of brokers and senders.
	defaultBatchLimit = 1_048_588
	defaultValueLimit = 990_000
	oldAge            = 3 * 24 * time.Hour
)

type event string

const (
	noEvent         event = "no event"
	reset           event = "a reset connection"
	silence         event = "a silent connection"
	restart         event = "a broker restart"
	failedJob       event = "a failed job"
	oversizedRecord event = "an oversized record"
	futureRecord    event = "a record from the future"
)

func (e event) breaksConnection() bool { return e == reset || e == silence || e == restart }
func (e event) refusesRecord() bool    { return e == oversizedRecord || e == futureRecord }

// content determines how well the values compress.
type content string

const (
	randomContent     content = "random"
	jsonContent       content = "JSON"
	repetitiveContent content = "repetitive"
)

// Every codec reaches about these ratios on long values.
var compressionRatios = map[content]int{randomContent: 1, jsonContent: 2, repetitiveContent: 10}

var sweepLinks = []shape{
	{},
	{rate: 100_000 * kbit, roundTrip: 40 * time.Millisecond},
	{rate: 10_000 * kbit, roundTrip: 40 * time.Millisecond},
	{rate: 2_000 * kbit, roundTrip: 100 * time.Millisecond},
	{rate: 512 * kbit, roundTrip: 100 * time.Millisecond},
	{rate: 64 * kbit, roundTrip: 300 * time.Millisecond},
}

// A draw is one combination of the sweep. It follows from its seed alone.
type draw struct {
	seed uint64
	role role
	shape

	brokers, partitions int
	hasBusyPartition    bool
	batchLimit          int // the topic's max.message.bytes

	valueLens  []int // of each record
	valueLimit int
	content    content
	codec      string
	isOld      bool
	writer     string        // the client that fills the topic for a consumer
	pause      time.Duration // after each record that is sent, or as the duration of each job

	abortedRecords   int // in a transaction before the first record
	compactedRecords int // between the records of one partition
	hasQuota         bool

	event         event
	eventRecord   int  // the number of the record at which the event happens
	losesResponse bool // a sender's connection breaks in a response, instead of in a request
}

func newDraw(seed uint64) draw {
	random := rand.New(rand.NewPCG(seed, 0))
	d := draw{seed: seed}
	d.role = pick(random, producer, outboxProducer, partitionConsumer, groupConsumer, groupServer, shareServer)
	d.shape = pick(random, sweepLinks...)
	d.brokers = pick(random, 1, 3)
	d.partitions = logUniform(random, 1, min(maxPartitions, d.capacity()/bytesPerPartition))
	d.hasBusyPartition = pick(random, false, true)
	d.content = pick(random, randomContent, jsonContent, repetitiveContent)
	d.codec = pick(random, "none", "gzip", "snappy", "lz4", "zstd")
	d.isOld = pick(random, false, true)
	d.writer = pick(random, ours, librdkafka)
	d.pause = pick(random, 0, 0, 0, 0, 5*time.Millisecond, 50*time.Millisecond)
	d.event = pick(random, eventsOf(d.role)...)
	d.losesResponse = pick(random, false, true)
	d.chooseLimits(random)
	d.chooseValueLens(random)
	d.eventRecord = random.IntN(len(d.valueLens))
	if d.role == shareServer {
		d.chooseShareConditions(random)
	}
	return d
}

func (d *draw) chooseShareConditions(random *rand.Rand) {
	d.role = pick(random, shareConsumer, shareServer)
	d.abortedRecords = pick(random, logUniform(random, 100, maxAbortedRecords), 0)
	d.hasQuota = pick(random, false, false, true)
	if d.abortedRecords == 0 && d.valueLimit <= defaultValueLimit && len(d.valueLens) > 1 {
		d.compactedRecords = pick(random, logUniform(random, 100, maxCompactedRecords), 0, 0)
	}
	if d.compactedRecords > 0 {
		d.writer = "franz-go"
	}
}

// timeLimit is longer under a quota, because the records of a throttled response return only when their locks expire.
func (d draw) timeLimit() time.Duration {
	if d.hasQuota {
		return attemptTime + 2*lockDuration
	}
	return attemptTime
}

func (d draw) stallLimit() time.Duration {
	if d.hasQuota {
		return stallTime + lockDuration
	}
	return stallTime
}

// quota returns the bytes per second and broker at which a topic of this size takes a little longer than Kafka's quota window.
// The window always has room for two batches, because a batch that exceeds it is never delivered.
func (d draw) quota(topicSize int) int {
	const windowSeconds, topicSeconds, minQuota = 10, 15, 10_000
	largestBatch := min(topicSize, max(producerBatchSize, d.valueLimit))
	return max(topicSize/min(d.brokers, d.partitions)/topicSeconds, 2*largestBatch/windowSeconds, minQuota)
}

// eventsOf lists a restart less often than the other events, because a restart needs the cluster to itself.
func eventsOf(r role) []event {
	events := []event{noEvent, noEvent, noEvent, noEvent, reset, reset, reset, reset, silence, silence, silence, restart}
	switch r {
	case producer, outboxProducer:
		return append(events, oversizedRecord, oversizedRecord, futureRecord, futureRecord)
	case groupServer, shareServer:
		return append(events, failedJob, failedJob, failedJob, failedJob)
	}
	return events
}

func (d *draw) chooseLimits(random *rand.Rand) {
	longest := min(maxValueLen, d.volume()/2)
	if d.role == outboxProducer {
		longest = min(longest, defaultValueLimit)
	}
	d.batchLimit = defaultBatchLimit
	if d.event == oversizedRecord {
		// The oversized record has to cross the link, and has to pass the sender's own limit.
		d.batchLimit = min(defaultValueLimit, d.capacity()/4)
		longest = min(longest, d.batchLimit/2)
	}
	// Only fast links have time for long values, so some draws stay near the longest that their link allows.
	d.valueLimit = logUniform(random, pick(random, minValueLen, minValueLen, longest/10), longest)
	if d.valueLimit > defaultValueLimit {
		d.batchLimit = 2 * d.valueLimit
	}
}

// chooseValueLens adds records of equal or mixed lengths, until the draw has no time for more.
func (d *draw) chooseValueLens(random *rand.Rand) {
	count := maxRecords
	if timePerRecord := d.pause + d.roundTrip/recordsPerRoundTrip; timePerRecord > 0 {
		count = min(count, int(workTime/timePerRecord))
	}
	shortest := pick(random, minValueLen, d.valueLimit)
	for room := d.volume(); len(d.valueLens) < count; {
		valueLen := logUniform(random, shortest, d.valueLimit)
		room -= valueLen + (records.KeyLen+recordOverhead)*d.compressionRatio()
		if room < 0 {
			return
		}
		d.valueLens = append(d.valueLens, valueLen)
	}
}

// capacity returns the bytes that the link has time for.
func (d draw) capacity() int {
	if d.rate == 0 {
		return maxVolume
	}
	return d.bytesIn(workTime)
}

// volume is the capacity in uncompressed bytes.
func (d draw) volume() int { return min(maxVolume, d.capacity()*d.compressionRatio()) }

func (d draw) compressionRatio() int {
	if d.codec == "none" {
		return 1
	}
	return compressionRatios[d.content]
}

func (d draw) replicas() int {
	if d.partitions > maxReplicatedPartitions {
		return 1
	}
	return d.brokers
}

// filling returns the draw in which the writer fills the topic for this one.
func (d draw) filling() draw {
	d.role = producer
	d.shape = shape{}
	d.pause = 0
	d.hasQuota = false
	d.event = noEvent
	return d
}

// forPeer returns the draw for librdkafka, which has no outbox.
func (d draw) forPeer() draw {
	if d.role == outboxProducer {
		d.role = producer
	}
	return d
}

func (d draw) String() string {
	var text strings.Builder
	addIf := func(condition bool, format string, arguments ...any) {
		if condition {
			fmt.Fprintf(&text, format, arguments...)
		}
	}
	fmt.Fprintf(&text, "seed %d: %s; %s %s records", d.seed, d.role, grouped(len(d.valueLens)), d.content)
	fmt.Fprintf(&text, " of %s to %s B", grouped(slices.Min(d.valueLens)), grouped(slices.Max(d.valueLens)))
	addIf(d.codec != "none", ", %s", d.codec)
	addIf(d.isOld, ", days old")
	addIf(!d.role.sends(), ", written by %s", d.writer)
	addIf(d.pause > 0, ", %v each", d.pause)
	fmt.Fprintf(&text, "; brokers: %d, partitions: %d", d.brokers, d.partitions)
	addIf(d.hasBusyPartition && d.partitions > 1, ", one busy")
	addIf(d.abortedRecords > 0, ", %s aborted records", grouped(d.abortedRecords))
	addIf(d.compactedRecords > 0, ", %s compacted records", grouped(d.compactedRecords))
	addIf(d.hasQuota, ", a fetch quota")
	addIf(d.rate == 0, "; loopback")
	addIf(d.rate > 0, "; %s kbit/s", grouped(d.rate/kbit))
	addIf(d.event != noEvent, "; %s at record %d", d.event, d.eventRecord)
	return text.String()
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// logUniform gives each order of magnitude from low to high the same chance.
func logUniform(random *rand.Rand, low, high int) int {
	return int(math.Round(float64(low) * math.Pow(float64(high)/float64(low), random.Float64())))
}
