package main

import (
	"testing"
	"time"
)

func TestAnUnfinishedDrawFailsOnlyIfThePeerNeedsHalfTheTime(t *testing.T) {
	for peerTime, expected := range map[time.Duration]verdict{28 * time.Second: failed, 31 * time.Second: reported} {
		our := &attempt{link: &link{}, elapsed: 61 * time.Second, err: errUnfinished}
		peer := &attempt{link: &link{}, elapsed: peerTime}
		if actual, _ := judge(our, peer); actual != expected {
			t.Errorf("the verdict beside a peer that takes %v is %s", peerTime, actual)
		}
	}
}

// The share consumer once crawled in this draw, so it is worth repeating.
func TestTheSeedWithManySmallBatchesKeepsItsDraw(t *testing.T) {
	d := newDraw(29987847)
	if d.role != shareServer || d.partitions != 357 || d.abortedRecords > 0 || d.compactedRecords > 0 || d.hasQuota {
		t.Error(d)
	}
}
