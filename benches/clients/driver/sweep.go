// The sweep looks for bugs in the client in random combinations of ordinary conditions, on real clusters. draw.go draws each
// combination, which a Client and librdkafka both run. A seed fixes the conditions and the records, but not the timing. The clients
// keep their defaults, except that librdkafka is idempotent, uses Java's partitioner and KIP-848, and allows large records.
//
// A draw has FAILED for one of these reasons:
//
//   - A stall: no record is finished for 25 s, or for 55 s under a quota. That time starts over when a connection breaks, and is
//     30 s longer if a connection goes silent. The clock stops while a broker is down.
//   - A crawl: the client exceeds the time limit, and librdkafka needs at most half of it. The limit is a minute, or two under a quota.
//   - Unfinished offsets: 85 s after a member's last job, the brokers still lack a commit or an acknowledgement.
//   - An unreadable record: a consumer reports Unreadable, or returns a wrong value.
//   - A false outcome: the topic contradicts an outcome or its offset, or an outcome is Unknown although a resend was safe.
//   - A loss: a valid record is missing, out of order, or refused. A producer may refuse the batch of a record from the future:
//     consecutive records of one partition that include it, and fit in 1,000,000 bytes.
//   - A duplicate: a record arrives twice. After a broken connection, a group may repeat jobs, and an outbox may repeat old records
//     that it counts.
//
// A draw is REPORTED, and needs a repair or an explanation, in these cases:
//
//   - It exceeds the time limit.
//   - It takes three times librdkafka's time, and at least 3 s more.
//   - It takes twice librdkafka's bytes, and at least 20 KB more. Heartbeats do not count, because the clusters ask for one every second.
//   - The outbox stores duplicates, even if its guarantees allow them.
//   - A client finishes without the draw's event: no connection broke, or the bad record was not refused.
//   - librdkafka fails, other than by stalling or running out of time.
//
// The sweep has these limits:
//
//   - Up to eight draws run at a time, and a busy machine can slow a broker down. Repeat a seed alone before you trust its time.
//   - librdkafka runs through Python, and kafka-view is only lightly optimized, so neither reaches its peak rate.
//   - If librdkafka does not finish, there is no comparison. That is usual after a silent connection, because its timeout is a minute.
//   - A group has one member, which reads a backlog. The sweep does not check rebalances, and only share consumers read compacted topics.

package main

import (
	"context"
	"fmt"
	"iter"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	defaultSweepTime = 20 * time.Minute
	// Most draws wait for their link or for a timeout, so several share a cluster.
	drawsPerCluster = 4

	maxTimeRatio  = 3
	maxBytesRatio = 2
	// Smaller differences come from heartbeats, backoffs and the machine's load.
	timeNoise  = 3 * time.Second
	bytesNoise = 20_000
	// How long librdkafka may continue after our client has ended.
	peerGrace = 10 * time.Second
)

type verdict string

const (
	passed   verdict = "ok"
	reported verdict = "REPORTED"
	failed   verdict = "FAILED"
)

// A sweep runs draws with our client and with librdkafka, and prints a verdict for each.
type sweep struct {
	programs string
	seeds    []uint64 // if there are none, fresh seeds run for the duration
	duration time.Duration
	only     string // "senders", "consumers" or empty

	mutex    sync.Mutex
	verdicts map[verdict][]uint64
}

func newSweep(programs string, arguments []string) *sweep {
	s := &sweep{programs: programs, duration: defaultSweepTime, verdicts: map[verdict][]uint64{}}
	hasSeeds := false
	for _, argument := range arguments {
		number, err := strconv.ParseUint(argument, 10, 32)
		switch {
		case argument == "senders" || argument == "consumers":
			s.only = argument
		case argument == "--seed":
			hasSeeds = true
		case err == nil && hasSeeds:
			s.seeds = append(s.seeds, number)
		case err == nil && number > 0:
			s.duration = time.Duration(number) * time.Minute
		default:
			log.Fatalf("%q is not an argument of the sweep (see --help)", argument)
		}
	}
	if hasSeeds && s.seeds == nil {
		log.Fatal("--seed needs a number")
	}
	return s
}

// run reports whether at least one draw has run, and none has failed.
func (s *sweep) run(addresses []string) bool {
	var running sync.WaitGroup
	for _, address := range addresses {
		running.Go(func() { s.runOn(newCluster(address)) })
	}
	running.Wait()
	if len(s.verdicts) == 0 {
		log.Print("no scenario has run: none matches the arguments and the clusters")
		return false
	}
	fmt.Printf("\n%d ok\n", len(s.verdicts[passed]))
	for _, v := range []verdict{reported, failed} {
		fmt.Println(len(s.verdicts[v]), v, s.verdicts[v])
	}
	return len(s.verdicts[failed]) == 0
}

func (s *sweep) runOn(c *cluster) {
	slots := make(chan struct{}, drawsPerCluster)
	var running sync.WaitGroup
	for d := range s.draws() {
		if d.brokers != len(c.brokers) || s.only != "" && d.role.sends() != (s.only == "senders") {
			continue
		}
		// A restart would disturb the cluster's other draws.
		if d.event == restart {
			running.Wait()
			s.runDraw(d, c)
			continue
		}
		slots <- struct{}{}
		running.Go(func() {
			s.runDraw(d, c)
			<-slots
		})
	}
	running.Wait()
}

func (s *sweep) draws() iter.Seq[draw] {
	return func(yield func(draw) bool) {
		for _, seed := range s.seeds {
			if !yield(newDraw(seed)) {
				return
			}
		}
		start := time.Now()
		for seed := rand.Uint64N(1e8); s.seeds == nil && time.Since(start) < s.duration; seed++ {
			if !yield(newDraw(seed)) {
				return
			}
		}
	}
}

func (s *sweep) runDraw(d draw, c *cluster) {
	dir := filepath.Join(s.programs, "sweep", fmt.Sprint(d.seed))
	data := filepath.Join(dir, "data")
	check(os.RemoveAll(dir))
	check(os.MkdirAll(data, 0o755))
	defer os.RemoveAll(data)
	in := newInput(d)
	check(os.WriteFile(filepath.Join(data, "input"), in.encode(), 0o644))
	// Brokers apply metadata in order, so a broker that serves the topic also knows the settings of these earlier groups.
	groups := map[string]string{ours: c.createGroup(), librdkafka: c.createGroup()}
	newAttempt := func(d draw, client string, t topic) *attempt {
		return &attempt{
			draw: d, client: client, command: s.command(client), dir: dir, cluster: c, topic: t, group: groups[client], input: in,
		}
	}

	ourTopic := c.createTopicFor(d)
	defer c.deleteTopic(ourTopic)
	peerTopic := ourTopic
	if d.role.sends() {
		peerTopic = c.createTopicFor(d)
		defer c.deleteTopic(peerTopic)
	} else if d.compactedRecords > 0 {
		check(ourTopic.fillAndCompact(d, in))
	} else {
		if d.abortedRecords > 0 {
			check(retry(func() error { return ourTopic.abortRecords(0, d.abortedRecords) }))
		}
		writer := newAttempt(d.filling(), d.writer, ourTopic)
		writer.run(background)
		if writer.err != nil {
			s.print(d, failed, "the topic could not be filled", writer)
			return
		}
	}
	if d.hasQuota {
		quota := d.quota(int(must(ourTopic.size())) / d.replicas())
		for _, clientID := range groups {
			check(retry(func() error { return c.setFetchQuota(clientID, quota) }))
		}
	}
	our := newAttempt(d, ours, ourTopic)
	peer := newAttempt(d.forPeer(), librdkafka, peerTopic)
	runBoth(our, peer)
	v, reason := judge(our, peer)
	s.print(d, v, reason, our, peer)
}

func (s *sweep) command(client string) []string {
	if client == ours {
		return []string{filepath.Join(s.programs, "sweep-bench")}
	}
	return []string{os.Getenv("PYTHON"), filepath.Join(s.programs, "sweep.py")}
}

// runBoth runs the attempts at the same time, so that the machine's load affects both. They take turns if each restarts a broker.
func runBoth(our, peer *attempt) {
	if our.event == restart {
		our.run(background)
		peer.run(background)
		return
	}
	ctx, end := context.WithCancelCause(background)
	var running sync.WaitGroup
	running.Go(func() { peer.run(ctx) })
	our.run(background)
	time.AfterFunc(peerGrace, func() { end(errUnfinished) })
	running.Wait()
}

func judge(our, peer *attempt) (v verdict, reason string) {
	if our.err != nil && our.err != errUnfinished {
		return failed, ""
	}
	var reasons []string
	if our.err == errUnfinished || our.elapsed > our.timeLimit() {
		if peer.err == nil && peer.elapsed <= our.timeLimit()/2 {
			return failed, "out of time, although librdkafka needs at most half of the time limit"
		}
		reasons = append(reasons, fmt.Sprint("more than ", our.timeLimit()))
	}
	if our.role.sends() && our.ledger.repeated > 0 {
		reasons = append(reasons, "duplicates within the guarantees")
	}
	for _, a := range []*attempt{our, peer} {
		if missed := a.ledger.missedEvent(); a.err == nil && missed != "" {
			reasons = append(reasons, fmt.Sprintf("%s for %s", missed, a.client))
		}
	}
	if peer.err == nil {
		reasons = append(reasons, compare(our, peer)...)
	} else if peer.err != errUnfinished && peer.err != errStalled {
		reasons = append(reasons, "no comparison because librdkafka failed")
	}
	if reasons == nil {
		return passed, ""
	}
	return reported, strings.Join(reasons, ", ")
}

func compare(our, peer *attempt) (reasons []string) {
	if our.elapsed > max(maxTimeRatio*peer.elapsed, peer.elapsed+timeNoise) {
		reasons = append(reasons, fmt.Sprintf("%.1f times the time", our.elapsed.Seconds()/peer.elapsed.Seconds()))
	}
	ourBytes := float64(our.bytes())
	peerBytes := float64(peer.bytes())
	if ourBytes > max(maxBytesRatio*peerBytes, peerBytes+bytesNoise) {
		reasons = append(reasons, fmt.Sprintf("%.1f times the bytes", ourBytes/peerBytes))
	}
	return reasons
}

func (s *sweep) print(d draw, v verdict, reason string, attempts ...*attempt) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.verdicts[v] = append(s.verdicts[v], d.seed)
	fmt.Println(v, d)
	if reason != "" {
		fmt.Println("   ", reason)
	}
	for _, a := range attempts {
		fmt.Println("   ", a)
	}
}
