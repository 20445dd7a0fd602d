// The driver runs the rows of the benchmark against one broker, and prints the results as Markdown. It also runs the sweep.
// `run` starts it.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"bench/records"
)

func main() {
	log.SetFlags(0)
	var b bench
	list := flag.Bool("list", false, "print the selected rows, and exit")
	outbox := flag.Bool("outbox", false, "measure the outbox instead of the rows")
	links := flag.String("links", "", "measure on poor or metered links instead; the arguments select rows")
	clusters := flag.String("sweep", "", "run the sweep instead, on the clusters at these comma-separated addresses")
	firstPort := flag.Int("first-port", 0, "the first of the ports for those links")
	flag.StringVar(&b.programs, "programs", "", "the folder with each client's program")
	flag.StringVar(&b.broker, "broker", "", "the broker's address")
	flag.TextVar(&b.relay.address, "relay", netip.AddrPort{}, "the address that the broker's second listener advertises")
	flag.TextVar(&b.relay.server, "behind-relay", netip.AddrPort{}, "the address of that listener")
	flag.IntVar(&b.rounds, "rounds", 3, "how often each client runs each row")
	flag.IntVar(&b.records, "records", 0, "the records per run, instead of each row's own number")
	wrapper := flag.String("wrapper", "", "a command that runs each program")
	flag.Parse()
	if b.rounds < 1 || b.records < 0 {
		log.Fatal("the numbers of rounds and records must be positive")
	}
	if *clusters != "" {
		s := newSweep(b.programs, flag.Args())
		if !*list && !s.run(strings.Split(*clusters, ",")) {
			os.Exit(1)
		}
		return
	}
	if *links != "" {
		s := suites[*links]
		selected := s.selection(flag.Args())
		if *list {
			for _, c := range selected {
				fmt.Println(c.name())
			}
			return
		}
		b.prepare()
		if !s.report(b.runTrials(*links, selected, *firstPort)) {
			os.Exit(1)
		}
		return
	}
	selectedRows, selectedClients := selection(flag.Args())
	if *list {
		for _, r := range selectedRows {
			fmt.Println(r.name())
		}
		return
	}

	b.wrapper = strings.Fields(*wrapper)
	b.prepare()
	if *outbox {
		b.measureOutbox()
	} else {
		if b.rounds > 1 {
			b.warmUp(selectedRows)
		}
		var results []result
		for _, r := range selectedRows {
			results = append(results, b.run(r, selectedClients))
		}
		report(results, selectedClients)
	}
	if b.failed {
		os.Exit(1)
	}
}

// prepare writes the file of values, and connects to the broker.
func (b *bench) prepare() {
	b.values = records.NewValues()
	check(os.WriteFile(filepath.Join(b.programs, "values"), b.values, 0o644))
	b.admin = must(newAdmin(b.broker))
}

// selection returns the rows and clients that the patterns name. If none is named, that means all.
func selection(patterns []string) ([]row, []string) {
	var selectedRows []row
	var selectedClients []string
	for _, pattern := range patterns {
		matches := func(r row) bool { return must(path.Match(pattern, r.name())) }
		if !slices.Contains(clients, pattern) && !slices.ContainsFunc(rows, matches) {
			log.Fatalf("%q is neither a client (%s) nor a row (see --list)", pattern, strings.Join(clients, ", "))
		}
	}
	for _, r := range rows {
		if slices.ContainsFunc(patterns, func(pattern string) bool { return must(path.Match(pattern, r.name())) }) {
			selectedRows = append(selectedRows, r)
		}
	}
	for _, client := range clients {
		if slices.Contains(patterns, client) {
			selectedClients = append(selectedClients, client)
		}
	}
	if selectedRows == nil {
		selectedRows = rows
	}
	if selectedClients == nil {
		selectedClients = clients
	}
	return selectedRows, selectedClients
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
