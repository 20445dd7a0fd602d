package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// The programs start one after the other, because starting takes more CPU than running.
	startInterval = 500 * time.Millisecond
	startLimit    = 2 * time.Minute
	// How long a record may take from the end of the link to the count.
	countingDelay = time.Second
	// Java's default batch.size.
	filledBatchLen = 16384
)

// A suite is a set of rows that mostly wait, so they run at the same time.
type suite struct {
	plans []plan
	// report prints the results, and says whether all rows have run and ours have met their targets.
	report func([]outcome) bool
}

var suites = map[string]suite{"links": {poorPlans(), reportPoor}, "metered": {meteredPlans(), reportMetered}}

// A plan is one row of a suite: a contender in a situation, on a link of its own.
type plan struct {
	situation
	contender
}

type situation struct {
	key, title string
	shape
	tls      bool
	records  int
	valueLen int
	pause    time.Duration // after each record that is sent
	// The measurement skips warmUp, and ends after limit at the latest.
	warmUp, limit time.Duration
	spoolTopics   int
	spoolLinger   time.Duration // if set, the spool also compresses with zstd
}

func (p plan) name() string { return path.Join(p.key, p.client, string(p.role)) }

// selection returns the rows that match a pattern, or that lie below a match. Without patterns, that means all.
func (s suite) selection(patterns []string) []plan {
	if len(patterns) == 0 {
		return s.plans
	}
	matches := func(p plan, pattern string) bool {
		return slices.ContainsFunc([]string{"", "/*", "/*/*"}, func(rest string) bool { return must(path.Match(pattern+rest, p.name())) })
	}
	for _, pattern := range patterns {
		if !slices.ContainsFunc(s.plans, func(p plan) bool { return matches(p, pattern) }) {
			log.Fatalf("%q matches no row (see --list)", pattern)
		}
	}
	return slices.DeleteFunc(slices.Clone(s.plans), func(p plan) bool {
		return !slices.ContainsFunc(patterns, func(pattern string) bool { return matches(p, pattern) })
	})
}

// totals are what a trial has counted up to some moment, or between two.
type totals struct {
	delivered, repeated                int
	linkBytes, heartbeats, connections int64
}

func (t totals) minus(earlier totals) totals {
	return totals{
		t.delivered - earlier.delivered, t.repeated - earlier.repeated,
		t.linkBytes - earlier.linkBytes, t.heartbeats - earlier.heartbeats, t.connections - earlier.connections,
	}
}

type outcome struct {
	plan
	totals
	elapsed time.Duration
	// The records that were still to be delivered when the measurement began.
	backlog int
	// The records that were not delivered, although a later one was or the sender had finished.
	lost int
	// What the link carried after the last arrival, if the sender then gave up.
	abandonedBytes int64
	err            error
}

// A trial runs one plan.
type trial struct {
	plan
	bench  *bench
	dir    string // for its files
	log    *log.Logger
	topics []topic
	link   *link
	port   func() netip.AddrPort // hands out a free one

	// ctx ends with the trial. Its cause is errComplete, errSenderDone or a failure.
	ctx       context.Context
	end       context.CancelCauseFunc
	processes sync.WaitGroup

	mutex               sync.Mutex
	seen                []bool
	delivered, repeated int
	highest             int   // the number after the highest that has arrived
	linkBytesAtArrival  int64 // when the latest record arrived
}

var (
	errComplete   = errors.New("all records have arrived")
	errSenderDone = errors.New("the sender has an outcome for every record")
)

func (b *bench) runTrials(suite string, plans []plan, firstPort int) []outcome {
	dir := filepath.Join(b.programs, suite)
	check(os.RemoveAll(dir))
	var used atomic.Int64
	port := func() netip.AddrPort {
		return netip.MustParseAddrPort(fmt.Sprint("127.0.0.1:", firstPort+int(used.Add(1))-1))
	}
	var trials []*trial
	for _, p := range plans {
		t := &trial{plan: p, bench: b, dir: filepath.Join(dir, strings.ReplaceAll(p.name(), "/", "-")), port: port}
		t.prepare()
		trials = append(trials, t)
	}
	log.Printf("running %d rows; their logs are in %s", len(trials), dir)
	outcomes := make([]outcome, len(trials))
	var running sync.WaitGroup
	for i, t := range trials {
		running.Go(func() { outcomes[i] = t.run() })
		time.Sleep(startInterval)
	}
	running.Wait()
	return outcomes
}

// prepare creates the folder and the topics, and a consumer's backlog.
func (t *trial) prepare() {
	check(os.MkdirAll(t.dir, 0o755))
	t.log = log.New(must(os.Create(filepath.Join(t.dir, "log"))), "", log.Ltime|log.Lmicroseconds)
	t.seen = make([]bool, t.records)
	for range cmp.Or(t.spoolTopics, 1) {
		r := row{partitions: 1, codec: "none", records: t.records, valueLen: t.valueLen}
		t.topics = append(t.topics, must(t.bench.admin.createTopic(r)))
	}
	if t.role == shareConsumer {
		check(t.bench.admin.startAtEarliest(t.topics[0].name))
	}
	if !t.role.sends() {
		check(t.topics[0].fill(t.bench.values, kgo.ProducerBatchMaxBytes(filledBatchLen)))
	}
}

func (t *trial) run() outcome {
	t.ctx, t.end = context.WithCancelCause(background)
	t.link = &link{shape: t.shape, log: t.log, records: down}
	if t.role.sends() {
		t.link.records = up
	}
	if t.tls {
		identity := must(tls.LoadX509KeyPair(t.program("certificate.pem"), t.program("key.pem")))
		t.link.tls = &tls.Config{Certificates: []tls.Certificate{identity}, DynamicRecordSizingDisabled: true}
	}
	t.start()
	o := t.measure()
	t.end(nil)
	t.link.close()
	t.processes.Wait()
	if o.err != nil {
		log.Printf("%s: %v", t.name(), o.err)
	}
	for _, topic := range t.topics {
		check(topic.delete())
	}
	check(os.RemoveAll(filepath.Join(t.dir, "data")))
	return o
}

func (t *trial) measure() outcome {
	select {
	case <-t.link.slow:
	case <-t.ctx.Done():
		return outcome{plan: t.plan, err: context.Cause(t.ctx)}
	case <-time.After(startLimit):
		return outcome{plan: t.plan, err: errors.New("the client does not use the link")}
	}
	var before totals
	if t.startsFast {
		before = t.awaitFastRecords()
	} else if t.warmUp > 0 {
		sleepUntil(t.ctx, time.Now().Add(t.warmUp))
		before = t.totals()
	}
	if t.ctx.Err() != nil {
		return outcome{plan: t.plan, err: fmt.Errorf("before the measurement: %w", context.Cause(t.ctx))}
	}
	start := time.Now()
	sleepUntil(t.ctx, start.Add(t.limit))

	o := outcome{plan: t.plan, totals: t.totals().minus(before), elapsed: time.Since(start), backlog: t.records - before.delivered}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	o.lost = t.highest - t.delivered
	switch cause := context.Cause(t.ctx); cause {
	case nil, errComplete:
	case errSenderDone:
		o.lost = t.records - t.delivered
		o.abandonedBytes = t.link.bytes() - t.linkBytesAtArrival
	default:
		o.err = cause
	}
	return o
}

// awaitFastRecords waits until the records that have crossed the fast link are counted, so that the slow link gets no credit for them.
func (t *trial) awaitFastRecords() totals {
	const period = 2 * countingDelay
	latest := t.totals()
	for sleepUntil(t.ctx, time.Now().Add(period)) {
		previous := latest
		latest = t.totals()
		if float64((latest.delivered-previous.delivered)*t.valueLen) <= float64(t.rate)*period.Seconds() {
			break
		}
	}
	return latest
}

func (t *trial) totals() totals {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return totals{t.delivered, t.repeated, t.link.bytes(), t.link.heartbeats.Load(), t.link.connections.Load()}
}

// arrive counts a record that has reached the far end.
func (t *trial) arrive(number uint64) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	switch {
	case number >= uint64(len(t.seen)):
		t.end(fmt.Errorf("record %d was never sent", number))
	case t.seen[number]:
		t.repeated++
	default:
		t.seen[number] = true
		t.delivered++
		t.linkBytesAtArrival = t.link.bytes()
		t.highest = max(t.highest, int(number)+1)
		if t.delivered == t.records {
			t.end(errComplete)
		}
	}
}

// program returns the path of a file that `run` has prepared.
func (t *trial) program(name string) string { return filepath.Join(t.bench.programs, name) }
