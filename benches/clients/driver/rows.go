package main

import (
	"fmt"
	"time"

	"bench/records"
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

// settings says which clients depart from their defaults.
type settings string

const (
	defaults   settings = "default"
	moreMemory settings = "16mib" // for kafka-view
	tunedPeers settings = "tuned" // the peers fetch and queue more
)

const (
	far   = 40 * time.Millisecond
	small = records.ReadingLen
	large = 20_000
)

// A row is one workload, which every client runs.
type row struct {
	work       work
	partitions int
	roundTrip  time.Duration // added by the relay
	codec      string
	settings   settings
	records    int
	valueLen   int
}

// A consumer's first response is not timed, and is larger with tuned peers. Their rows have enough records for several responses.
var rows = []row{
	{produce, 1, 0, "none", defaults, 1_000_000, small},
	{produce, 12, 0, "none", defaults, 1_000_000, small},
	{produce, 100, 0, "none", defaults, 1_000_000, small},
	{produce, 500, 0, "none", defaults, 700_000, small},
	{produce, 12, 0, "lz4", defaults, 1_000_000, small},
	{produce, 12, 0, "none", defaults, 10_000, large},
	{produce, 1, far, "none", defaults, 700_000, small},
	{produce, 1, far, "none", tunedPeers, 700_000, small},
	{produce, 1, far, "none", moreMemory, 700_000, small},
	{produce, 100, far, "none", defaults, 700_000, small},
	{produce, 100, far, "none", tunedPeers, 700_000, small},
	{produce, 100, far, "none", moreMemory, 700_000, small},
	{consume, 1, 0, "none", defaults, 2_000_000, small},
	{consume, 1, 0, "none", tunedPeers, 2_000_000, small},
	{consume, 100, 0, "none", defaults, 2_000_000, small},
	{consume, 500, 0, "none", defaults, 2_000_000, small},
	{consume, 12, 0, "lz4", defaults, 2_000_000, small},
	{consume, 12, 0, "none", defaults, 20_000, large},
	{consume, 1, far, "none", defaults, 300_000, small},
	{consume, 1, far, "none", tunedPeers, 2_000_000, small},
	{consume, 100, far, "none", defaults, 2_000_000, small},
	{consume, 100, far, "none", tunedPeers, 2_000_000, small},
	{group, 100, 0, "none", defaults, 2_000_000, small},
	{share, 12, 0, "none", defaults, 500_000, small},
	{share, 12, 0, "none", tunedPeers, 500_000, small},
	{share, 12, 0, "lz4", defaults, 500_000, small},
	{share, 12, 0, "lz4", tunedPeers, 500_000, small},
	{share, 12, 0, "none", defaults, 20_000, large},
	{share, 12, far, "none", defaults, 100_000, small},
	{share, 12, far, "none", tunedPeers, 500_000, small},
	{latency, 1, 0, "none", defaults, 2_000, small},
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
	if r.valueLen != small {
		name += fmt.Sprintf("-%dkb", r.valueLen/1000)
	}
	if r.settings != defaults {
		name += "-" + string(r.settings)
	}
	return name
}

// workload is the name of the row that does the same work with default settings.
func (r row) workload() string {
	r.settings = defaults
	return r.name()
}

const ours = "kafka-view"

var clients = []string{ours, "franz-go", "librdkafka"}

// runs reports whether a client can do the work. librdkafka 2.14 has no share consumer.
func (r row) runs(client string) bool { return r.work != share || client != "librdkafka" }
