package main

import (
	"fmt"
	"time"
)

type work string

const (
	produce work = "produce"
	latency work = "latency" // produces one record at a time
	consume work = "consume"
	group   work = "group" // consumes as the only member of a consumer group
	share   work = "share"
)

func (w work) reads() bool { return w == consume || w == group || w == share }

const (
	far        = 40 * time.Millisecond
	defaultMiB = 4
)

// A row is one workload, which every client runs.
type row struct {
	work       work
	partitions int
	roundTrip  time.Duration // added by the relay
	codec      string
	mib        int // the memory of kafka-view-client
	records    int
}

var rows = []row{
	{produce, 1, 0, "none", defaultMiB, 1_000_000},
	{produce, 12, 0, "none", defaultMiB, 1_000_000},
	{produce, 100, 0, "none", defaultMiB, 1_000_000},
	{produce, 500, 0, "none", defaultMiB, 700_000},
	{produce, 12, 0, "lz4", defaultMiB, 1_000_000},
	{produce, 1, far, "none", defaultMiB, 700_000},
	{produce, 1, far, "none", 16, 700_000},
	{produce, 100, far, "none", defaultMiB, 700_000},
	{produce, 100, far, "none", 16, 700_000},
	{consume, 1, 0, "none", defaultMiB, 2_000_000},
	{consume, 100, 0, "none", defaultMiB, 2_000_000},
	{consume, 500, 0, "none", defaultMiB, 2_000_000},
	{consume, 12, 0, "lz4", defaultMiB, 2_000_000},
	{consume, 1, far, "none", defaultMiB, 300_000},
	{consume, 100, far, "none", defaultMiB, 2_000_000},
	{group, 100, 0, "none", defaultMiB, 2_000_000},
	{share, 12, 0, "none", defaultMiB, 500_000},
	{share, 12, 0, "lz4", defaultMiB, 500_000},
	{share, 12, far, "none", defaultMiB, 100_000},
	{latency, 1, 0, "none", defaultMiB, 2_000},
	{latency, 1, far, "none", defaultMiB, 20},
}

// name selects the row on the command line.
func (r row) name() string {
	name := fmt.Sprintf("%s-%d", r.work, r.partitions)
	if r.roundTrip > 0 {
		name += fmt.Sprintf("-%dms", r.roundTrip.Milliseconds())
	}
	if r.codec != "none" {
		name += "-" + r.codec
	}
	if r.mib != defaultMiB {
		name += fmt.Sprintf("-%dmib", r.mib)
	}
	return name
}

const ours = "kafka-view"

var clients = []string{ours, "franz-go", "librdkafka"}

// runs reports whether a client can do the work. librdkafka 2.14 has no share consumer.
func (r row) runs(client string) bool { return r.work != share || client != "librdkafka" }
