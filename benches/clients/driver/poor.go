// On a poor link, each sender gets its whole backlog at once. A consumer reads batches of 16 KiB, and a share consumer accepts each
// job at once. The clock stops at poorLimit, or when all records have arrived, or when a producer has given up on the rest.
//
// Like a modem with a large buffer, a link accepts any amount of data at once, and sends it at its rate in each direction. A tunnel
// still delivers what a client wrote before it closed the connection. On a link whose rate drops, the clock starts after the drop.
//
// A row's fill is the stored bytes of the records that arrived for the first time, as a share of what the link could carry. The
// results vary from run to run. Each break wastes the part of a request that has already crossed the link. It also ends a share
// session, so the broker delivers the unacknowledged jobs again.

package main

import (
	"fmt"
	"strings"
	"time"

	"bench/records"
)

const (
	kbit = 1000 / 8
	// What a record takes in a batch, besides its key and value.
	recordOverhead = 9
	poorLimit      = 240 * time.Second
	requestTimeout = 30 * time.Second
	// Our producer sizes its requests to cross the link in this time.
	requestTime = requestTimeout / 4

	minFill         = 0.7
	maxBytesPerByte = 1.3
)

// poorPlans has the rows of `run links`. The longest come first.
func poorPlans() (plans []plan) {
	narrow := shape{rate: 64 * kbit, roundTrip: 600 * time.Millisecond}
	breaking := shape{rate: 512 * kbit, breakEvery: 10 * time.Second}
	tunnel := shape{rate: 128 * kbit, drains: true}
	dropping := shape{rate: 64 * kbit, roundTrip: 20 * time.Millisecond, startsFast: true}
	for _, s := range []situation{
		{key: "drop", title: "From 100 Mbit/s to 64 kbit/s", shape: dropping, records: 100_000, valueLen: small},
		{key: "64k", title: "64 kbit/s with a round trip of 600 ms", shape: narrow, records: 10_000, valueLen: small},
		{key: "64k-1kb", title: "64 kbit/s with jobs of 1,000 bytes", shape: narrow, records: 1_500, valueLen: 1_000},
		{key: "breaks", title: "512 kbit/s that breaks every 10 s", shape: breaking, records: 50_000, valueLen: small},
		{key: "breaks-2kb", title: "512 kbit/s that breaks, with jobs of 2,000 bytes", shape: breaking, records: 3_000, valueLen: 2_000},
		{key: "tunnel", title: "128 kbit/s behind a tunnel", shape: tunnel, records: 25_000, valueLen: small},
	} {
		s.limit = poorLimit
		for _, c := range contenders {
			if s.valueLen == small || c.role == shareConsumer {
				plans = append(plans, plan{s, c})
			}
		}
	}
	return plans
}

func (o outcome) storedBytes() float64 {
	return float64(o.delivered * (records.KeyLen + o.valueLen + recordOverhead))
}

// excusedBytes is what the link carries until a producer's request times out after a drop. The other clients make up for that
// within the run, but a producer's backlog expires first.
func (o outcome) excusedBytes() float64 {
	if o.startsFast && o.role == producer {
		return float64(o.rate) * requestTimeout.Seconds()
	}
	return 0
}

// capacity is what the link could carry during the measurement. It leaves out the request that a producer abandons when its
// backlog expires, because chance decides how much of it has been sent by then.
func (o outcome) capacity() float64 {
	abandoned := min(float64(o.abandonedBytes), float64(o.rate)*requestTime.Seconds())
	return float64(o.rate)*o.elapsed.Seconds() - abandoned
}

func reportPoor(outcomes []outcome) bool {
	var misses []string
	for i, o := range outcomes {
		if i == 0 || o.key != outcomes[i-1].key {
			fmt.Printf("\n### %s\n\n", o.title)
			fmt.Println("| row | fill | link bytes per stored byte | delivered | seconds | lost | repeated | connections |")
			fmt.Printf("|---|%s\n", strings.Repeat("--:|", 7))
		}
		if o.err != nil {
			fmt.Printf("| %s | **error** | | | | | | |\n", o.label())
			misses = append(misses, fmt.Sprintf("`%s` has failed: %v", o.name(), o.err))
			continue
		}
		fill := o.storedBytes() / o.capacity()
		perByte := float64(o.linkBytes) / o.storedBytes()
		perByteText := fmt.Sprintf("%.2f", perByte)
		if o.delivered == 0 {
			perByteText = "n/a"
		}
		fmt.Printf("| %s | %.0f %% | %s | %s of %s | %.0f | %s | %s | %d |\n", o.label(), fill*100, perByteText,
			grouped(o.delivered), grouped(o.backlog), o.elapsed.Seconds(), grouped(o.lost), grouped(o.repeated), o.connections)
		if o.client != ours {
			continue
		}
		if fill < minFill {
			misses = append(misses, fmt.Sprintf("`%s` fills %.1f %% of the link, instead of %.0f %%", o.name(), fill*100, minFill*100))
		}
		if o.delivered > 0 && (float64(o.linkBytes)-o.excusedBytes())/o.storedBytes() > maxBytesPerByte {
			misses = append(misses, fmt.Sprintf("`%s` takes %.3f link bytes per stored byte, instead of %.1f", o.name(), perByte, maxBytesPerByte))
		}
		// Only a producer may give records up, when its delivery timeout has passed.
		if o.lost > 0 && o.role != producer {
			misses = append(misses, fmt.Sprintf("`%s` has passed over %s records", o.name(), grouped(o.lost)))
		}
		if o.repeated > 0 && o.role.sends() {
			misses = append(misses, fmt.Sprintf("`%s` has stored %s records again", o.name(), grouped(o.repeated)))
		}
	}
	return reportMisses(misses)
}

// label names a row in a table. Ours stand out.
func (p plan) label() string {
	if p.client == ours {
		return fmt.Sprintf("**`%s`**", p.name())
	}
	return fmt.Sprintf("`%s`", p.name())
}

func reportMisses(misses []string) bool {
	if len(misses) == 0 {
		fmt.Println("\nIn this run, every row of kafka-view met its targets.")
		return true
	}
	fmt.Print("\nThese rows miss their targets:\n\n")
	for _, miss := range misses {
		fmt.Printf("- %s.\n", miss)
	}
	return false
}
