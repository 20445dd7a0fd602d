// In the sweep, each client has a program that takes ROLE BROKERS TOPIC GROUP INPUT CODEC PAUSE_MS FAILING_JOB.
//
// input.go describes the file INPUT. A sender sends its records, pauses after each, and exits when all have an outcome. A consumer
// runs a job of PAUSE_MS for each record, until it is killed. The job for record number FAILING_JOB fails once; -1 means none.
// GROUP is also the client ID. ledger.go describes what the programs print.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"
)

const (
	// No record for this long is a stall. The link can carry the whole draw twice in this time.
	stallTime     = 25 * time.Second
	attemptTime   = time.Minute
	watchInterval = 100 * time.Millisecond
	// The default of a share group.
	lockDuration = 30 * time.Second
	// The last acknowledgements may be lost on a silent connection, and their records then have to be delivered again.
	finalOffsetsTime = requestTimeout + lockDuration + stallTime
)

var (
	errStalled    = errors.New("a stall")
	errUnfinished = errors.New("out of time")
)

// An attempt is one client's run of a draw, on a link of its own.
type attempt struct {
	draw
	client  string
	command []string
	dir     string
	cluster *cluster
	topic   topic
	group   string
	input   input

	log      *log.Logger
	link     *link
	restarts sync.WaitGroup

	mutex  sync.Mutex
	ledger ledger
	// elapsed counts from the first connection, except while a broker is down.
	elapsed, progressAt time.Duration
	isBrokerDown        bool
	bytesAtProgress     int
	// A stall counts from here at the earliest, because a broken connection can waste all earlier transfers.
	excusedUntil time.Duration

	// err is nil if the client has finished, and has kept the guarantees.
	err error
}

func (a *attempt) run(ctx context.Context) {
	name := fmt.Sprintf("%s-%s", a.client, a.role)
	file := must(os.Create(filepath.Join(a.dir, name+".log")))
	defer file.Close()
	a.log = log.New(file, "", log.Ltime|log.Lmicroseconds)
	a.ledger = newLedger(a.draw, a.input)
	a.err = a.runClient(ctx)
	a.restarts.Wait()
	a.ledger.isUnfinished = a.err == errUnfinished
	if a.err == nil || a.ledger.isUnfinished {
		a.err = cmp.Or(a.verify(), a.err)
	}
	a.log.Print(a)
}

func (a *attempt) verify() error {
	if a.role.sends() {
		if err := a.topic.readAll(a.ledger.addStored); err != nil {
			return err
		}
	}
	return a.ledger.check()
}

func (a *attempt) runClient(ctx context.Context) error {
	ctx, end := context.WithCancelCause(ctx)
	a.link = &link{shape: a.shape, routes: a.cluster.routes(), isKafka: true, fault: a.newFault(), log: a.log}
	a.link.listen(ctx)
	defer a.link.close()
	var watching sync.WaitGroup
	watching.Go(func() { end(a.watch(ctx)) })

	failingJob := -1
	if a.event == failedJob {
		failingJob = a.eventRecord
	}
	arguments := append(a.command, string(a.role), a.link.address(), a.topic.name, a.group, "input", a.codec,
		fmt.Sprint(a.pause.Milliseconds()), fmt.Sprint(failingJob))
	err := runProgram(ctx, filepath.Join(a.dir, "data"), arguments, a.log, func(line string) {
		if err := a.addLine(line); err != nil {
			end(err)
		}
	})
	end(cmp.Or(err, errComplete))
	watching.Wait()
	if cause := context.Cause(ctx); cause != errComplete {
		return cause
	}
	return nil
}

// addLine returns an error if the line ends the attempt.
func (a *attempt) addLine(line string) error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	before := a.ledger.finished
	if err := a.ledger.addLine(line); err != nil {
		return err
	}
	if a.ledger.finished > before {
		a.progressAt = a.elapsed
		a.bytesAtProgress = a.linkBytes()
	}
	return nil
}

func (a *attempt) hasReceivedAll() bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return !a.role.sends() && a.ledger.finished == len(a.input)
}

// awaitFinalOffsets lets our member run until the brokers know that it has finished all records.
func (a *attempt) awaitFinalOffsets(ctx context.Context) error {
	if a.client != ours || !a.role.isShareMember() && !a.role.isGroupMember() {
		return nil
	}
	for deadline := time.Now().Add(finalOffsetsTime); ; time.Sleep(time.Second) {
		if err := a.topic.checkFinished(a.group, a.role); err == nil || ctx.Err() != nil || time.Now().After(deadline) {
			return err
		}
	}
}

// watch runs the attempt's clock until the context ends, or the client stalls, runs out of time or has received all records.
func (a *attempt) watch(ctx context.Context) error {
	select {
	case <-a.link.slow:
	case <-ctx.Done():
	case <-time.After(startLimit):
		return errors.New("the client does not use the link")
	}
	for ctx.Err() == nil {
		start := time.Now()
		sleepUntil(ctx, start.Add(watchInterval))
		if err := a.advance(time.Since(start)); err != nil {
			return err
		}
		if a.hasReceivedAll() {
			return cmp.Or(a.awaitFinalOffsets(ctx), errComplete)
		}
	}
	return nil
}

func (a *attempt) advance(step time.Duration) error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if !a.isBrokerDown {
		a.elapsed += step
	}
	switch {
	case a.elapsed > max(a.progressAt, a.excusedUntil)+a.stallLimit():
		return errStalled
	// Only a record after the time limit ends the attempt here. Testing elapsed instead would hide a stall that begins shortly
	// before the limit.
	case a.progressAt > a.timeLimit():
		return errUnfinished
	}
	return nil
}

// newFault returns nil if the event leaves the connections alone.
func (a *attempt) newFault() *fault {
	if !a.event.breaksConnection() {
		return nil
	}
	f := &fault{direction: down, isSilent: a.event == silence, onBreak: a.onBreak, remaining: a.eventRecord}
	if !a.role.sends() {
		f.remaining = int(must(a.topic.size())) / a.replicas() * a.eventRecord / len(a.input)
	} else if !a.losesResponse {
		f.direction = up
	}
	return f
}

func (a *attempt) onBreak(broker netip.AddrPort) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.log.Printf("the event: %s at %s", a.event, broker)
	a.ledger.hasConnectionBroken = true
	a.excusedUntil = a.elapsed
	switch a.event {
	case silence:
		a.excusedUntil += requestTimeout // only a timeout reveals a silent connection
	case restart:
		a.isBrokerDown = true
		a.cluster.control("kill", broker)
		a.restarts.Go(func() { a.restartBroker(broker) })
	}
}

func (a *attempt) restartBroker(broker netip.AddrPort) {
	a.cluster.control("restart", broker)
	must(a.topic.awaitEnds())
	a.log.Print("the broker is back")
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.isBrokerDown = false
}

// bytes counts up to a consumer's last record, because only our consumer keeps running after it.
func (a *attempt) bytes() int {
	if a.hasReceivedAll() {
		return a.bytesAtProgress
	}
	return a.linkBytes()
}

// linkBytes leaves out the heartbeats, because the sweep's clusters ask for unusually many.
func (a *attempt) linkBytes() int { return int(a.link.arrived.Load() - a.link.heartbeats.Load()) }

func (a *attempt) String() string {
	text := fmt.Sprintf("%s: %s records in %.1f s, %s bytes", a.client, grouped(a.ledger.finished), a.elapsed.Seconds(),
		grouped(a.bytes()))
	for _, cost := range []struct {
		name  string
		count int
	}{{"repeated", a.ledger.repeated}, {unknown, a.ledger.outcomes[unknown]}, {refused, a.ledger.outcomes[refused]}} {
		if cost.count > 0 {
			text += fmt.Sprintf(", %s %s", grouped(cost.count), cost.name)
		}
	}
	if a.err != nil {
		text += fmt.Sprint("; ", a.err)
	}
	return text
}
