package main

import (
	"log"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// The queue is so long that it does not limit a connection's rate, even if the chunks are nearly empty.
const (
	chunkLen       = 64 << 10
	chunksInFlight = 8192
)

// A relay forwards TCP connections, delays their bytes, and counts those of both directions.
type relay struct {
	oneWay atomic.Int64 // nanoseconds
	bytes  atomic.Int64
}

type chunk struct {
	buffer *[chunkLen]byte
	len    int
	due    time.Time
}

var buffers = sync.Pool{New: func() any { return new([chunkLen]byte) }}

func startRelay(address, target string) (*relay, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	r := new(relay)
	go func() {
		for {
			client := must(listener.Accept())
			broker, err := net.Dial("tcp", target)
			if err != nil {
				log.Print("relay: ", err)
				client.Close()
				continue
			}
			go r.forward(client, broker)
			go r.forward(broker, client)
		}
	}()
	return r, nil
}

func (r *relay) reset(roundTrip time.Duration) {
	r.oneWay.Store(int64(roundTrip / 2))
	r.bytes.Store(0)
}

// forward copies one direction. Closing `to` at its end also ends the other direction.
func (r *relay) forward(from, to net.Conn) {
	defer to.Close()
	chunks := make(chan chunk, chunksInFlight)
	go func() {
		defer close(chunks)
		for {
			buffer := buffers.Get().(*[chunkLen]byte)
			n, err := from.Read(buffer[:])
			if err != nil {
				return
			}
			r.bytes.Add(int64(n))
			chunks <- chunk{buffer, n, time.Now().Add(time.Duration(r.oneWay.Load()))}
		}
	}()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		if _, err := to.Write(c.buffer[:c.len]); err != nil {
			from.Close()
		}
		buffers.Put(c.buffer)
	}
}
