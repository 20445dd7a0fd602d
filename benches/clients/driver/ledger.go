// The programs of the sweep print these lines. A partition or an offset is -1 if the client does not know it.
//
//	stored|refused|unknown NUMBER PARTITION OFFSET   a sender has an outcome for a record
//	forwarded COUNT POSSIBLE_DUPLICATES              an outbox's status; the records that it does not refuse count as stored
//	received NUMBER PARTITION OFFSET                 a consumer has checked a record's value, and finished its job
//	error MESSAGE                                    the client cannot continue

package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"bench/records"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	stored   = "stored"
	refused  = "refused"
	unknown  = "unknown"
	received = "received"
)

const (
	// Both producers' default limit for a batch of several records, before compression.
	producerBatchSize = 1_000_000
	// The least that a batch adds to each key and value.
	minRecordOverhead = 7
)

// A ledger tracks each record of an attempt, and checks the guarantees of the manual.
type ledger struct {
	draw
	input    input
	entries  []entry
	latest   map[int32]int // the number of the latest record that has arrived in each partition
	outcomes map[string]int

	finished                     int // the records that a sender has an outcome for, or that a consumer has received
	repeated, possibleDuplicates int

	hasConnectionBroken bool
	isUnfinished        bool // the client ran out of time and was killed, so its output is incomplete
}

type entry struct {
	outcome         string
	reported, found position
	hasArrived      bool // in the topic or at the consumer
}

type position struct {
	partition int32
	offset    int64
}

func newLedger(d draw, in input) ledger {
	return ledger{draw: d, input: in, entries: make([]entry, len(in)), latest: map[int32]int{}, outcomes: map[string]int{}}
}

func (l *ledger) addLine(line string) error {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "error":
		return errors.New(rest)
	case "forwarded":
		_, err := fmt.Sscan(rest, &l.finished, &l.possibleDuplicates)
		return err
	}
	var number int
	var at position
	if _, err := fmt.Sscan(rest, &number, &at.partition, &at.offset); err != nil || number < 0 || number >= len(l.entries) {
		return fmt.Errorf("the program has printed %q", line)
	}
	if word != received {
		return l.addOutcome(number, word, at)
	}
	if !l.entries[number].hasArrived {
		l.finished++
	}
	return l.addArrival(number, at)
}

func (l *ledger) addOutcome(number int, outcome string, at position) error {
	e := &l.entries[number]
	if e.outcome != "" {
		return fmt.Errorf("a false outcome: record %d is %s, and then %s", number, e.outcome, outcome)
	}
	e.outcome = outcome
	e.reported = at
	l.outcomes[outcome]++
	l.finished++
	return nil
}

// addStored adds a record that was read back from a sender's topic.
func (l *ledger) addStored(record *kgo.Record) error {
	if len(record.Key) == records.KeyLen {
		number := binary.BigEndian.Uint64(record.Key)
		if number < uint64(len(l.input)) && bytes.Equal(record.Value, l.input[number].value) {
			return l.addArrival(int(number), position{record.Partition, record.Offset})
		}
	}
	return fmt.Errorf("the record at offset %d of partition %d was never sent", record.Offset, record.Partition)
}

func (l *ledger) addArrival(number int, at position) error {
	e := &l.entries[number]
	if e.hasArrived {
		l.repeated++
		return nil
	}
	if number < l.latest[at.partition] && !l.role.isShareMember() {
		return fmt.Errorf("out of order: record %d follows record %d", number, l.latest[at.partition])
	}
	e.hasArrived = true
	e.found = at
	l.latest[at.partition] = number
	return nil
}

// check returns the first guarantee that the client has broken.
func (l *ledger) check() error {
	for number, e := range l.entries {
		if err := l.checkEntry(number, e); err != nil {
			return err
		}
	}
	if l.repeated > 0 && !l.mayRepeat() {
		return errors.New("duplicates beyond the guarantees")
	}
	if l.refusesBatch() {
		return l.checkRefusedBatch()
	}
	return nil
}

func (l *ledger) checkEntry(number int, e entry) error {
	switch {
	case e.outcome == "" && l.isUnfinished:
		return nil
	case e.outcome == "" && l.role == producer:
		return fmt.Errorf("record %d has no outcome", number)
	case e.outcome == refused && e.hasArrived:
		return fmt.Errorf("a false outcome: record %d is refused, but is in the topic", number)
	case e.outcome == refused && !l.mayRefuse(number):
		return fmt.Errorf("a loss: record %d is valid, but is refused", number)
	case e.outcome == unknown && !l.isResendUnsafe():
		return fmt.Errorf("the outcome of record %d is unknown, although a resend was safe", number)
	case e.outcome != refused && e.outcome != unknown && !e.hasArrived:
		return fmt.Errorf("a loss: record %d has not arrived", number)
	case e.outcome == stored && e.reported.offset >= 0 && e.reported != e.found:
		return fmt.Errorf("a false outcome: record %d is reported at %+v, but is at %+v", number, e.reported, e.found)
	}
	return nil
}

// refusesBatch reports whether the event's record fails its whole batch.
func (l *ledger) refusesBatch() bool { return l.event == futureRecord && l.role == producer }

// checkRefusedBatch checks that the refused records are consecutive in one partition, and fit one batch.
func (l *ledger) checkRefusedBatch() error {
	first := slices.IndexFunc(l.entries, func(e entry) bool { return e.outcome == refused })
	if first < 0 {
		return nil
	}
	partition := l.entries[first].reported.partition
	batchLen := 0
	hasBatchEnded := false
	for number := first; number < len(l.entries); number++ {
		switch e := l.entries[number]; {
		case e.hasArrived && e.found.partition == partition:
			hasBatchEnded = true
		case e.outcome == refused:
			batchLen += minRecordOverhead + records.KeyLen + len(l.input[number].value)
			if e.reported.partition != partition || hasBatchEnded || number > first && batchLen > producerBatchSize {
				return fmt.Errorf("a loss: records %d and %d are refused, but cannot be in one batch", first, number)
			}
		}
	}
	return nil
}

func (l *ledger) mayRefuse(number int) bool {
	if l.refusesBatch() {
		// A client can be killed while it prints the batch's outcomes.
		outcome := l.entries[l.eventRecord].outcome
		return outcome == refused || outcome == "" && l.isUnfinished && number < l.eventRecord
	}
	return l.event.refusesRecord() && number == l.eventRecord
}

// isResendUnsafe reports whether a batch can be in doubt at a broker that may have forgotten its producer.
func (l *ledger) isResendUnsafe() bool { return l.isOld && l.hasConnectionBroken }

func (l *ledger) mayRepeat() bool {
	switch l.role {
	case producer, partitionConsumer:
		return false
	case outboxProducer:
		// A killed outbox may not have printed its latest count.
		return l.isResendUnsafe() && (l.isUnfinished || l.repeated <= l.possibleDuplicates)
	}
	// Groups deliver at least once, but a single member repeats a job only if it loses its session or an acknowledgement.
	return l.hasConnectionBroken
}

// missedEvent describes an event that has not happened, or returns "".
func (l *ledger) missedEvent() string {
	switch {
	case l.event.breaksConnection() && !l.hasConnectionBroken:
		return "no connection broke"
	case l.event.refusesRecord() && l.entries[l.eventRecord].outcome != refused:
		return "the bad record was not refused"
	}
	return ""
}
