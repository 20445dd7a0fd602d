package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
)

// A table shows one figure for the rows that have it.
type table struct {
	title   string
	ratio   string // the heading of the last column
	has     func(work) bool
	figure  func(figures) float64
	isExact bool // the figure is counted, and is not subject to the noise of timing
	better  func(a, b float64) float64
	against func(result) float64 // the base of the ratio, if that is not the better peer
}

func always(work) bool { return true }

func (t table) formatFigure(figure float64) string {
	if t.isExact {
		return grouped(int(math.Round(figure)))
	}
	return rounded(figure)
}

func (t table) formatRatio(ratio float64) string {
	if t.isExact {
		return fmt.Sprintf("%.2f", ratio)
	}
	return rounded(ratio)
}

var rateTable = table{
	title: "Thousands of records per second", ratio: "× the faster peer", better: math.Max,
	has:    func(w work) bool { return w != latency },
	figure: func(f figures) float64 { return f.perSecond / 1000 },
}

var tables = []table{
	rateTable,
	{
		title: "Latency of one record, in ms", ratio: "× the faster peer", better: math.Min,
		has:    func(w work) bool { return w == latency },
		figure: func(f figures) float64 { return 1000 / f.perSecond },
	},
	{title: "CPU per record, in ns", ratio: "× the better peer", better: math.Min, has: always, figure: cpu},
	{title: "Peak resident memory, in MB", ratio: "× the better peer", better: math.Min, has: always, figure: memory},
	{
		title: "Bytes on the link per record", ratio: "× the stored bytes", isExact: true, better: math.Min, has: work.reads, figure: traffic,
		against: func(r result) float64 { return r.storedBytes },
	},
}

func report(results []result, clients []string) {
	printTypicalRate(os.Stdout, results)
	for _, t := range tables {
		shown := slices.DeleteFunc(slices.Clone(results), func(r result) bool { return !t.has(r.work) })
		if len(shown) > 0 {
			t.print(shown, clients)
		}
	}
}

// A rowRatio is our rate in one row, divided by the faster peer's.
type rowRatio struct {
	name  string
	work  work
	ratio float64
}

// printTypicalRate prints the median ratio of the workloads with small values, in which kafka-view has its default settings.
// A workload with a tuned row counts once, with its lower ratio, so that tuning that slows the peers cannot raise the figure.
// It also prints the medians of the producers and of the consumers, because one can hide the other.
func printTypicalRate(out io.Writer, results []result) {
	lowest := map[string]rowRatio{}
	for _, r := range results {
		ratio, ok := rateTable.ratioOf(r)
		if !ok || !rateTable.has(r.work) || r.valueLen != small || r.settings == moreMemory {
			continue
		}
		if other, ok := lowest[r.workload()]; !ok || ratio < other.ratio {
			lowest[r.workload()] = rowRatio{r.name(), r.work, ratio}
		}
	}
	if len(lowest) == 0 {
		return
	}
	sorted := slices.SortedFunc(maps.Values(lowest), func(a, b rowRatio) int { return cmp.Compare(a.ratio, b.ratio) })
	last := len(sorted) - 1
	fmt.Fprintf(out, "\n**The typical rate is %s times the faster peer's.** That is the median of %d workloads with values of %d bytes.\n",
		rounded(medianRatio(sorted)), len(sorted), small)
	fmt.Fprintf(out, "They range from %s (`%s`) to %s (`%s`).\n",
		rounded(sorted[0].ratio), sorted[0].name, rounded(sorted[last].ratio), sorted[last].name)

	var producers, consumers []rowRatio
	for _, r := range sorted {
		if r.work.reads() {
			consumers = append(consumers, r)
		} else {
			producers = append(producers, r)
		}
	}
	if len(producers) > 0 && len(consumers) > 0 {
		fmt.Fprintf(out, "The median is %s for the %d workloads that produce.\n", rounded(medianRatio(producers)), len(producers))
		fmt.Fprintf(out, "The median is %s for the %d workloads that consume.\n", rounded(medianRatio(consumers)), len(consumers))
	}
}

func medianRatio(sorted []rowRatio) float64 {
	return (sorted[(len(sorted)-1)/2].ratio + sorted[len(sorted)/2].ratio) / 2
}

func (t table) print(results []result, clients []string) {
	ratios := map[string]float64{}
	for _, r := range results {
		if ratio, ok := t.ratioOf(r); ok {
			ratios[r.name()] = ratio
		}
	}
	marks := t.extremes(ratios)
	fmt.Printf("\n### %s\n\n| workload | %s | %s |\n", t.title, strings.Join(clients, " | "), t.ratio)
	fmt.Printf("|---|%s\n", strings.Repeat("--:|", len(clients)+1))
	for _, r := range results {
		fmt.Printf("| `%s` |", r.name())
		for _, client := range clients {
			if f, ok := r.medians[client]; ok {
				fmt.Printf(" %s |", t.formatFigure(t.figure(f)))
			} else if r.runs(client) {
				fmt.Print(" **error** |")
			} else {
				fmt.Print(" n/a |")
			}
		}
		if ratio, ok := ratios[r.name()]; !ok {
			fmt.Println(" |")
		} else if mark, ok := marks[ratio]; ok {
			fmt.Printf(" **%s: %s** |\n", mark, t.formatRatio(ratio))
		} else {
			fmt.Printf(" %s |\n", t.formatRatio(ratio))
		}
	}
}

// ratioOf divides our figure by its base, if both were measured.
func (t table) ratioOf(r result) (float64, bool) {
	our, ok := r.medians[ours]
	if t.against != nil {
		return t.figure(our) / t.against(r), ok
	}
	var peers []float64
	for client, f := range r.medians {
		if client != ours {
			peers = append(peers, t.figure(f))
		}
	}
	if len(peers) == 0 {
		return 0, false
	}
	return t.figure(our) / t.better(slices.Min(peers), slices.Max(peers)), ok
}

// extremes names the best and the worst of more than two ratios.
func (t table) extremes(ratios map[string]float64) map[float64]string {
	sorted := slices.Sorted(maps.Values(ratios))
	if len(sorted) <= 2 {
		return nil
	}
	low, high := sorted[0], sorted[len(sorted)-1]
	marks := map[float64]string{low: "worst", high: "worst"}
	marks[t.better(low, high)] = "best"
	return marks
}
