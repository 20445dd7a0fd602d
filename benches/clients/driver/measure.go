// Each client has a program, which takes WORK BROKER TOPIC PARTITIONS COUNT SECONDS CODEC SETTINGS GROUP VALUE_LEN VALUES.
//
// A producer sends COUNT records, or stops early after SECONDS. A consumer receives COUNT records, and fails if one is wrong
// or repeated. VALUES is a file of readings, from which records.Values.Of cuts the values. The program prints the number of
// records, and the seconds since the first. rows.go lists the SETTINGS; a program ignores those that are for other clients.

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"bench/records"
)

const (
	producerSeconds = "3"
	programSeconds  = "120"
)

type bench struct {
	programs, broker string
	rounds, records  int
	wrapper          []string
	values           records.Values
	relay            route
	admin            admin
	failed           bool
}

// figures are per record, except for the rate and the memory.
type figures struct {
	perSecond, cpuNs, peakMB, linkBytes float64
}

type result struct {
	row
	storedBytes float64
	// A client that failed, or cannot do the work, has no entry.
	medians map[string]figures
}

// warmUp has the broker compile its code for each kind of work, so that the first client is not at a disadvantage.
func (b *bench) warmUp(selected []row) {
	once := *b
	once.rounds = 1
	for i, r := range selected {
		if i == 0 || r.work != selected[i-1].work {
			once.run(r, []string{"franz-go"})
		}
	}
}

// run measures one row. The clients take turns in each round.
func (b *bench) run(r row, clients []string) result {
	r.records = cmp.Or(b.records, r.records)
	topic := must(b.admin.createTopic(r))
	defer func() { check(topic.delete()) }()
	res := result{row: r, medians: map[string]figures{}}
	if r.work.reads() {
		check(topic.fill(b.values))
		res.storedBytes = float64(must(topic.size())) / float64(r.records)
	}

	samples := map[string][]figures{}
	clients = slices.DeleteFunc(slices.Clone(clients), func(client string) bool { return !r.runs(client) })
	succeeds := func(client string, relayed bool) (figures, bool) {
		f, err := b.measure(r, client, topic, relayed)
		if err != nil {
			log.Printf("%s, %s: %v", r.name(), client, err)
			b.failed = true
		}
		return f, err == nil
	}
	for range b.rounds {
		clients = slices.DeleteFunc(clients, func(client string) bool {
			f, ok := succeeds(client, r.roundTrip > 0)
			samples[client] = append(samples[client], f)
			return !ok
		})
	}
	for _, client := range clients {
		f := medians(samples[client])
		if r.work.reads() && r.roundTrip == 0 {
			// Only the relay can count bytes, but it would slow the timed runs.
			counted, ok := succeeds(client, true)
			if !ok {
				continue
			}
			f.linkBytes = counted.linkBytes
		}
		res.medians[client] = f
		log.Printf("%s, %s: %.0f records/s, %.0f ns of CPU, %.1f MB", r.name(), client, f.perSecond, f.cpuNs, f.peakMB)
	}
	return res
}

// measure runs a client's program once, and checks that its records arrive.
func (b *bench) measure(r row, client string, topic topic, relayed bool) (f figures, err error) {
	address, group := b.broker, fmt.Sprint("bench-", time.Now().UnixNano())
	// The broker advertises the relay's address, so the link can forward bytes without waiting for whole messages.
	relay := link{shape: shape{roundTrip: r.roundTrip, drains: true}, routes: []route{b.relay}, log: log.New(io.Discard, "", 0)}
	if relayed {
		relay.listen(background)
		defer relay.close()
		address = relay.address()
	}
	if r.work == share {
		check(b.admin.startAtEarliest(group))
	}
	before := must(topic.ends())

	// The kernel would count this process's memory as part of its child's peak, so GNU time stands between them.
	memory := filepath.Join(b.programs, "memory")
	arguments := slices.Concat([]string{programSeconds, "/usr/bin/time", "-f", "%M", "-o", memory}, b.wrapper, []string{
		filepath.Join(b.programs, client), string(r.work), address, topic.name, strconv.Itoa(r.partitions), strconv.Itoa(r.records),
		producerSeconds, r.codec, string(r.settings), group, strconv.Itoa(r.valueLen), filepath.Join(b.programs, "values"),
	})
	command := exec.Command("timeout", arguments...)
	command.Stderr = os.Stderr
	printed, err := command.Output()
	if err != nil {
		return f, err
	}
	var count int
	var seconds float64
	if _, err := fmt.Sscan(string(printed), &count, &seconds); err != nil {
		return f, fmt.Errorf("printed %q: %w", printed, err)
	}
	cpu := command.ProcessState.UserTime() + command.ProcessState.SystemTime()
	kib := must(strconv.ParseFloat(strings.TrimSpace(string(must(os.ReadFile(memory)))), 64))
	f = figures{
		perSecond: float64(count-1) / seconds,
		cpuNs:     float64(cpu) / float64(count),
		peakMB:    kib * 1024 / 1e6,
		linkBytes: float64(relay.bytes()) / float64(count),
	}
	if r.work.reads() {
		return f, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return f, topic.verify(ctx, before, b.values, count)
}

func medians(samples []figures) figures {
	median := func(field func(figures) float64) float64 {
		slices.SortFunc(samples, func(a, b figures) int { return cmp.Compare(field(a), field(b)) })
		return field(samples[len(samples)/2])
	}
	return figures{median(rate), median(cpu), median(memory), median(traffic)}
}

func rate(f figures) float64    { return f.perSecond }
func cpu(f figures) float64     { return f.cpuNs }
func memory(f figures) float64  { return f.peakMB }
func traffic(f figures) float64 { return f.linkBytes }
