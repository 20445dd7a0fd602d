package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	month = 30 * 24 * time.Hour
	// The count starts after the first connections, and covers three periods of everything that happens every five minutes.
	meteredWarmUp = 90 * time.Second
	meteredLimit  = 15 * time.Minute

	maxIdleSpoolMB           = 5
	maxIdleConsumerMB        = 25
	maxBytesPerHeartbeat     = 1.3
	maxLingeringBytesPerByte = 0.5
	maxBytesPerRecord        = 1000
)

// meteredPlans has the rows of `run metered`.
func meteredPlans() (plans []plan) {
	add := func(s situation, roles ...role) {
		s.tls = true
		s.valueLen = small
		s.warmUp = meteredWarmUp
		s.limit = meteredLimit
		if s.pause > 0 {
			// More than it has time for.
			s.records = int(2 * meteredLimit / s.pause)
		}
		for _, c := range contenders {
			if slices.Contains(roles, c.role) {
				plans = append(plans, plan{s, c})
			}
		}
	}
	add(situation{key: "idle"}, spool, bridge, partitionConsumer, groupConsumer, shareConsumer)
	add(situation{key: "idle-50-topics", spoolTopics: 50}, spool)
	add(situation{key: "every-5-min", pause: 5 * time.Minute}, producer, outboxProducer, spool, bridge)
	add(situation{key: "every-second", pause: time.Second}, producer, spool, bridge)
	add(situation{key: "every-second-linger", pause: time.Second, spoolLinger: time.Minute}, spool)
	return plans
}

func reportMetered(outcomes []outcome) bool {
	var misses []string
	fmt.Println("\n| row | MB per month | × its heartbeats | bytes per record | new connections |")
	fmt.Printf("|---|%s\n", strings.Repeat("--:|", 4))
	for _, o := range outcomes {
		if o.err == nil && o.pause > 0 && o.delivered == 0 {
			o.err = fmt.Errorf("no record has arrived")
		}
		if o.err != nil {
			fmt.Printf("| %s | **error** | | | |\n", o.label())
			misses = append(misses, fmt.Sprintf("`%s` has failed: %v", o.name(), o.err))
			continue
		}
		bytes := float64(o.linkBytes)
		monthlyMB := bytes / 1e6 * month.Seconds() / o.elapsed.Seconds()
		perHeartbeat, perRecord := bytes/float64(o.heartbeats), bytes/float64(o.delivered)
		heartbeatText, recordText := "", ""
		if o.heartbeats > 0 {
			heartbeatText = fmt.Sprintf("%.2f", perHeartbeat)
		}
		if o.delivered > 0 {
			recordText = rounded(perRecord)
		}
		fmt.Printf("| %s | %s | %s | %s | %d |\n", o.label(), rounded(monthlyMB), heartbeatText, recordText, o.connections)

		atMost := func(figure, target float64, unit string) {
			if o.client == ours && !(figure <= target) {
				misses = append(misses, fmt.Sprintf("`%s` takes %.2f %s, instead of %g", o.name(), figure, unit, target))
			}
		}
		switch {
		case o.spoolLinger > 0:
			atMost(perRecord/float64(o.valueLen), maxLingeringBytesPerByte, "bytes per byte of its values")
		case o.pause > 0 && o.role == producer:
			atMost(perRecord, maxBytesPerRecord, "bytes per record")
		case o.pause == 0 && o.role == spool:
			atMost(monthlyMB, maxIdleSpoolMB, "MB per month")
		case o.role == partitionConsumer:
			atMost(monthlyMB, maxIdleConsumerMB, "MB per month")
		case o.role == groupConsumer || o.role == shareConsumer:
			atMost(perHeartbeat, maxBytesPerHeartbeat, "times the bytes of its heartbeats")
		}
	}
	return reportMisses(misses)
}
