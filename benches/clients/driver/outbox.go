// The outbox's program has the work `produce` of the clients' programs, which drains a backlog. Its other works, with what they print:
//
//	append BROKER FILE COUNT GROUP VALUES    the seconds for COUNT records with a sync after each GROUP, and the bytes in use
//	write-groups FILE COUNT GROUP VALUES     those seconds for a bare loop with one write per group
//	write-records FILE COUNT GROUP VALUES    the same with one write per record
//	fill BROKER FILE TOPIC COUNT VALUES      how many of COUNT records a new file of 1 GiB takes
//	open BROKER FILE                         the seconds to open it, the bytes that it asks for, and those that the disk reads
//	drain BROKER FILE                        the peak resident bytes of opening and draining it

package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	outbox   = "outbox"
	thinLink = 300 * time.Millisecond
)

var (
	groups   = []struct{ len, records int }{{1, 2_000}, {100, 100_000}, {10_000, 1_000_000}}
	backlogs = []row{
		{produce, 1, 0, "none", defaults, 1_000_000, small},
		{produce, 12, 0, "none", defaults, 1_000_000, small},
		{produce, 1, thinLink, "none", defaults, 120_000, small},
		{produce, 12, thinLink, "none", defaults, 120_000, small},
	}
)

// measureOutbox prints the tables of docs/performance/outbox.md.
func (b *bench) measureOutbox() {
	b.measureAppending()
	b.measureDraining()
	b.measureOpening()
}

func (b *bench) measureAppending() {
	fmt.Print("\n### Thousands of durable records per second\n\n")
	names := []string{"outbox", "a write per record", "a write per group", "SQLite"}
	fmt.Printf("| records per sync | %s | × %s | bytes stored per record |\n", strings.Join(names, " | "), strings.Join(names[1:], " | × "))
	fmt.Printf("|%s\n", strings.Repeat("--:|", 9))
	contenders := [][]string{{outbox, "append", b.broker}, {outbox, "write-records"}, {outbox, "write-groups"}, {"sqlite"}}
	for _, group := range groups {
		count := cmp.Or(b.records, group.records)
		samples := make([][][]float64, len(contenders))
		for round := range b.rounds {
			// Each round starts with another one, so that none always follows the same writes.
			for turn := range contenders {
				i := (round + turn) % len(contenders)
				arguments := []string{b.newFile(), strconv.Itoa(count), strconv.Itoa(group.len), filepath.Join(b.programs, "values")}
				samples[i] = append(samples[i], b.numbers(slices.Concat(contenders[i], arguments)...))
			}
		}
		rates := make([]float64, len(contenders))
		fmt.Printf("| %d |", group.len)
		for i := range contenders {
			rates[i] = float64(count) / median(samples[i], 0) / 1000
			fmt.Printf(" %s |", rounded(rates[i]))
			sorted := column(samples[i], 0)
			log.Printf("groups of %d, %s: the middle half of the runs takes %.3f to %.3f s",
				group.len, names[i], sorted[len(sorted)/4], sorted[len(sorted)*3/4])
		}
		for _, rate := range rates[1:] {
			fmt.Printf(" %s |", rounded(rates[0]/rate))
		}
		fmt.Printf(" %.0f |\n", median(samples[0], 1)/float64(count))
	}
}

func (b *bench) measureDraining() {
	b.newFile()
	b.warmUp(backlogs)
	fmt.Print("\n### Thousands of forwarded records per second\n\n")
	fmt.Println("| partitions | added round trip | outbox | plain producer | × the producer |\n|--:|--:|--:|--:|--:|")
	for _, r := range backlogs {
		medians := b.run(r, []string{outbox, ours}).medians
		backlog, plain := medians[outbox].perSecond/1000, medians[ours].perSecond/1000
		fmt.Printf("| %d | %d ms | %s | %s | %s |\n",
			r.partitions, r.roundTrip.Milliseconds(), rounded(backlog), rounded(plain), rounded(backlog/plain))
	}
}

func (b *bench) measureOpening() {
	fmt.Print("\n### A file of 1 GiB\n\n")
	fmt.Println("| waiting records | opening, in ms | share that it asks for | share that the disk reads | peak resident memory, in MB |")
	fmt.Printf("|%s\n", strings.Repeat("--:|", 5))
	for _, limit := range []int{100_000, math.MaxInt32} {
		topic, file := must(b.admin.createTopic(backlogs[1])), b.newFile()
		before := must(topic.ends())
		count := int(b.numbers(outbox, "fill", b.broker, file, topic.name, strconv.Itoa(limit), filepath.Join(b.programs, "values"))[0])
		var samples [][]float64
		for range b.rounds {
			samples = append(samples, b.numbers(outbox, "open", b.broker, file))
		}
		peak := b.numbers(outbox, "drain", b.broker, file)[0]
		ctx, cancel := context.WithTimeout(background, 5*time.Minute)
		check(topic.verify(ctx, before, b.values, count))
		cancel()
		check(topic.delete())
		percent := 100 / float64(must(os.Stat(file)).Size())
		fmt.Printf("| %s | %s | %.2f %% | %.2f %% | %s |\n",
			grouped(count), rounded(median(samples, 0)*1000), median(samples, 1)*percent, median(samples, 2)*percent, rounded(peak/1e6))
	}
}

// newFile empties the folder for the programs' files, and returns a path in it.
func (b *bench) newFile() string {
	folder := filepath.Join(b.programs, "files")
	check(os.RemoveAll(folder))
	check(os.Mkdir(folder, 0o755))
	return filepath.Join(folder, "file")
}

// numbers runs a program, and returns what it prints.
func (b *bench) numbers(arguments ...string) (printed []float64) {
	command := exec.Command("timeout", slices.Concat(
		[]string{programSeconds}, b.wrapper, []string{filepath.Join(b.programs, arguments[0])}, arguments[1:])...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		log.Fatalf("%s: %v", strings.Join(arguments, " "), err)
	}
	for _, word := range strings.Fields(string(output)) {
		printed = append(printed, must(strconv.ParseFloat(word, 64)))
	}
	return printed
}

// column returns one number of each sample, in rising order.
func column(samples [][]float64, index int) (sorted []float64) {
	for _, sample := range samples {
		sorted = append(sorted, sample[index])
	}
	slices.Sort(sorted)
	return sorted
}

func median(samples [][]float64, index int) float64 { return column(samples, index)[len(samples)/2] }
