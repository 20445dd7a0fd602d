package main

import (
	"encoding/binary"
	"net/netip"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A fault breaks one connection of a link, in the middle of a message. The traffic determines the message, and not the clock,
// so the fault hits a fast client at the same point as a slow one.
type fault struct {
	direction direction
	isSilent  bool // the connection stays open at both ends, and carries nothing more
	// onBreak runs when the bytes before the fault have arrived.
	onBreak func(broker netip.AddrPort)

	mutex     sync.Mutex
	remaining int // what may still pass: the records of Produce requests, or the bytes of fetch responses
	isPlaced  bool
}

// place sees every frame of the link, and returns the offset of the fault in one of them.
func (f *fault) place(d direction, key kmsg.Key, frame []byte) (offset int, found bool) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	switch {
	case f.isPlaced:
		return 0, false
	case key == kmsg.Produce:
		offset = len(frame) / 2
		if d == up {
			f.remaining -= producedRecords(frame)
		}
	case d == down && (key == kmsg.Fetch || key == kmsg.ShareFetch):
		offset = f.remaining
		f.remaining -= len(frame)
	default:
		return 0, false
	}
	f.isPlaced = f.remaining < 0 && d == f.direction
	return offset, f.isPlaced
}

// producedRecords counts the records in the frame of a Produce request.
func producedRecords(frame []byte) (count int) {
	const versionOffset, clientIDOffset = 6, 12
	request := kmsg.ProduceRequest{Version: int16(binary.BigEndian.Uint16(frame[versionOffset:]))}
	body := frame[clientIDOffset+2+binary.BigEndian.Uint16(frame[clientIDOffset:]):]
	if request.IsFlexible() {
		body = body[1:] // the header's empty list of tagged fields
	}
	check(request.ReadFrom(body))
	for _, topic := range request.Topics {
		for _, partition := range topic.Partitions {
			var batch kmsg.RecordBatch
			check(batch.ReadFrom(partition.Records))
			count += int(batch.NumRecords)
		}
	}
	return count
}
