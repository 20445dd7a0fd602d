package main

import (
	"strings"
	"testing"
)

// withRatio returns a result in which our rate is this multiple of the faster peer's.
func withRatio(r row, ratio float64) result {
	return result{row: r, medians: map[string]figures{
		ours:         {perSecond: 1000 * ratio},
		"franz-go":   {perSecond: 1000},
		"librdkafka": {perSecond: 500},
	}}
}

func typicalRate(results ...result) string {
	var out strings.Builder
	printTypicalRate(&out, results)
	return out.String()
}

func TestProducersAndConsumersHaveTheirOwnMedians(t *testing.T) {
	actual := typicalRate(
		withRatio(row{produce, 1, 0, "none", defaults, 1, small}, 1.1),
		withRatio(row{produce, 12, 0, "none", defaults, 1, small}, 0.5),
		withRatio(row{produce, 1, far, "none", defaults, 1, small}, 0.8),
		withRatio(row{consume, 100, 0, "none", defaults, 1, small}, 1.5),
		withRatio(row{group, 100, 0, "none", defaults, 1, small}, 2),
		withRatio(row{share, 12, 0, "none", defaults, 1, small}, 4),
		withRatio(row{consume, 1, 0, "none", tunedPeers, 1, small}, 3),
		// These rows do not count. The first two have the higher ratio of their workloads.
		withRatio(row{consume, 1, 0, "none", defaults, 1, small}, 9),
		withRatio(row{produce, 1, far, "none", tunedPeers, 1, small}, 0.9),
		withRatio(row{produce, 1, far, "none", moreMemory, 1, small}, 0.1),
		withRatio(row{consume, 12, 0, "none", defaults, 1, large}, 0.1),
		withRatio(row{latency, 1, 0, "none", defaults, 1, small}, 0.1),
	)
	expected := "\n**The typical rate is 1.5 times the faster peer's.** That is the median of 7 workloads with values of 100 bytes.\n" +
		"They range from 0.50 (`produce-12`) to 4.0 (`share-12`).\n" +
		"The median is 0.80 for the 3 workloads that produce.\n" +
		"The median is 2.5 for the 4 workloads that consume.\n"
	if actual != expected {
		t.Error(actual)
	}
}

func TestASelectionOfOneKindHasOnlyTheTypicalRate(t *testing.T) {
	for _, w := range []work{produce, share} {
		actual := typicalRate(withRatio(row{w, 1, 0, "none", defaults, 1, small}, 2))
		if !strings.Contains(actual, "typical rate is 2.0") || strings.Contains(actual, "The median is") {
			t.Error(actual)
		}
	}
}
