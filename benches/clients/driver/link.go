package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// A segment is what a link carries in segmentTime, within these limits. Short segments would cost a fast link too much CPU.
	minSegmentLen = 1400
	maxSegmentLen = 64 << 10
	segmentTime   = 2 * time.Millisecond
	// Far more messages than a client leaves unanswered, and more segments than the fastest link has in flight.
	queueLen = 4096
	// What TLS 1.3 adds to a short message.
	tlsRecordOverhead = 22

	// A link that starts fast drops after so many bytes, or after so long if the client does not use its speed.
	fastRate  = 100_000_000 / 8
	fastBytes = 8_000_000
	fastTime  = 20 * time.Second
	// It drops between messages, so that a client gets no credit for one that has half crossed. Only consumers that read a
	// response while it arrives ask for longer ones than this.
	undividedLen = 2_000_000
)

// A shape describes a link. The zero value has no limits.
type shape struct {
	rate       int // bytes per second, in each direction
	roundTrip  time.Duration
	breakEvery time.Duration // resets all connections
	drains     bool          // still delivers what a client has written when it closes the connection
	startsFast bool          // has fastRate at first
}

func (s shape) segmentLen() int {
	if s.rate == 0 {
		return maxSegmentLen
	}
	return min(max(s.bytesIn(segmentTime), minSegmentLen), maxSegmentLen)
}

func (s shape) bytesIn(period time.Duration) int { return int(float64(s.rate) * period.Seconds()) }

type direction int

const (
	up direction = iota // from the client
	down
)

// A route leads from an address of the link to a server. If the address has port 0, listen chooses a port.
type route struct{ address, server netip.AddrPort }

var anyPort = netip.MustParseAddrPort("127.0.0.1:0")

// A link connects one client with its servers. Like a modem with a large buffer, it takes any amount at once, and sends it at
// its own pace. Connections take turns by segment, and opening one takes a round trip.
type link struct {
	shape
	routes  []route
	isKafka bool        // the link logs each message, and replaces the brokers' addresses with its own
	tls     *tls.Config // if set, the link ends the client's TLS
	records direction
	fault   *fault // optional
	log     *log.Logger

	// slow is closed when the link starts to run at its rate: with the first connection, or when it drops.
	slow        chan struct{}
	carried     atomic.Int64 // bytes of both directions
	encrypted   atomic.Int64 // the same with TLS
	heartbeats  atomic.Int64 // the part of those that is a group's heartbeats
	arrived     atomic.Int64 // the carried bytes that their receiver has taken
	connections atomic.Int64

	listeners []net.Listener

	mutex  sync.Mutex
	opened time.Time
	freeAt [2]time.Time
	epoch  context.Context // ends with the next break
}

type message struct {
	bytes  []byte
	at     time.Time
	buffer *[maxSegmentLen]byte // if set, it returns to the pool after the bytes have arrived
	breaks bool                 // the link's fault follows the bytes
}

var buffers = sync.Pool{New: func() any { return new([maxSegmentLen]byte) }}

// listen accepts connections until close is called. They end with the context.
func (l *link) listen(ctx context.Context) {
	l.slow = make(chan struct{})
	for i, r := range l.routes {
		listener := must(net.Listen("tcp", r.address.String()))
		l.routes[i].address = netip.MustParseAddrPort(listener.Addr().String())
		l.listeners = append(l.listeners, listener)
	}
	open := sync.OnceFunc(func() { l.open(ctx) })
	for i, listener := range l.listeners {
		go func() {
			for {
				client, err := listener.Accept()
				if err != nil {
					return
				}
				open()
				go l.serve(ctx, client, l.routes[i].server)
			}
		}()
	}
}

func (l *link) close() {
	for _, listener := range l.listeners {
		listener.Close()
	}
}

// address returns the link's addresses as a bootstrap list.
func (l *link) address() string {
	var addresses []string
	for _, r := range l.routes {
		addresses = append(addresses, r.address.String())
	}
	return strings.Join(addresses, ",")
}

func (l *link) open(ctx context.Context) {
	l.opened = time.Now()
	if !l.startsFast {
		close(l.slow)
	}
	l.startEpoch(ctx)
}

func (l *link) startEpoch(ctx context.Context) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.epoch = ctx
	if l.breakEvery > 0 && ctx.Err() == nil {
		epoch, end := context.WithCancel(ctx)
		l.epoch = epoch
		time.AfterFunc(l.breakEvery, func() {
			l.startEpoch(ctx)
			end()
		})
	}
}

func (l *link) serve(lifetime context.Context, socket net.Conn, target netip.AddrPort) {
	number := l.connections.Add(1)
	// Whatever ends the connection, the client sees a reset.
	check(socket.(*net.TCPConn).SetLinger(0))
	defer socket.Close()
	server, err := net.Dial("tcp", target.String())
	if err != nil {
		l.log.Printf("#%d %v", number, err)
		return
	}
	defer server.Close()
	client := socket
	if l.tls != nil {
		client = tls.Server(countedConn{socket, &l.encrypted}, l.tls)
	}
	l.mutex.Lock()
	ctx, end := context.WithCancel(l.epoch)
	l.mutex.Unlock()
	defer end()
	l.log.Printf("#%d opens to %s", number, target)

	requests, responses := make(chan message, queueLen), make(chan message, queueLen)
	unanswered := make(chan kmsg.Key, queueLen)
	// Nothing goes down to a client that has left.
	attended, leave := context.WithCancel(ctx)
	defer leave()
	go func() {
		defer close(requests)
		defer leave()
		for request := l.read(client); request.bytes != nil; request = l.read(client) {
			if l.isKafka {
				key := kmsg.Key(binary.BigEndian.Uint16(request.bytes[4:]))
				l.note(number, ">", key, request.bytes)
				unanswered <- key
				request = l.cutAtFault(up, key, request)
			}
			requests <- request
		}
		if ctx.Err() == nil {
			l.log.Printf("#%d is closed by the client", number)
		}
		if !l.drains {
			end()
		}
	}()
	go func() {
		defer close(responses)
		for response := l.read(server); response.bytes != nil; response = l.read(server) {
			if l.isKafka {
				key := <-unanswered
				l.note(number, "<", key, response.bytes)
				response.bytes = l.rewriteAddresses(response.bytes)
				response = l.cutAtFault(down, key, response)
			}
			responses <- response
		}
	}()
	var isSilent atomic.Bool
	onFault := func() {
		l.log.Printf("#%d breaks", number)
		isSilent.Store(l.fault.isSilent)
		l.fault.onBreak(target)
		end()
	}
	if sleepUntil(ctx, time.Now().Add(l.roundTrip)) {
		go func() {
			l.carry(ctx, up, requests, server, onFault)
			end()
		}()
		go func() {
			l.carry(attended, down, responses, client, onFault)
			if attended.Err() == nil {
				end()
			}
		}()
	}
	<-ctx.Done()
	if isSilent.Load() {
		<-lifetime.Done()
	}
	l.log.Printf("#%d ends", number)
}

// read returns a whole message of Kafka, or whatever has arrived of another protocol. At the end, it returns no bytes.
func (l *link) read(from net.Conn) message {
	if !l.isKafka {
		buffer := buffers.Get().(*[maxSegmentLen]byte)
		n, err := from.Read(buffer[:])
		if err != nil {
			return message{}
		}
		return message{bytes: buffer[:n], at: time.Now(), buffer: buffer}
	}
	var length [4]byte
	if _, err := io.ReadFull(from, length[:]); err != nil {
		return message{}
	}
	frame := make([]byte, 4+binary.BigEndian.Uint32(length[:]))
	copy(frame, length[:])
	if _, err := io.ReadFull(from, frame[4:]); err != nil {
		return message{}
	}
	return message{bytes: frame, at: time.Now()}
}

func (l *link) note(connection int64, arrow string, key kmsg.Key, frame []byte) {
	l.log.Printf("#%d %s %s, %d bytes", connection, arrow, key.Name(), len(frame))
	if key == kmsg.ConsumerGroupHeartbeat || key == kmsg.ShareGroupHeartbeat {
		l.heartbeats.Add(int64(len(frame)))
		if l.tls != nil {
			l.heartbeats.Add(tlsRecordOverhead)
		}
	}
}

func (l *link) cutAtFault(d direction, key kmsg.Key, m message) message {
	if l.fault == nil {
		return m
	}
	if offset, found := l.fault.place(d, key, m.bytes); found {
		m.bytes = m.bytes[:offset]
		m.breaks = true
	}
	return m
}

func (l *link) rewriteAddresses(response []byte) []byte {
	for _, r := range l.routes {
		// ReplaceAll would copy a response even without a match.
		if bytes.Contains(response, advertised(r.server)) {
			response = bytes.ReplaceAll(response, advertised(r.server), advertised(r.address))
		}
	}
	return response
}

// advertised is how a response names a broker.
func advertised(address netip.AddrPort) []byte {
	return binary.BigEndian.AppendUint32([]byte(address.Addr().String()), uint32(address.Port()))
}

// carry returns when all messages have arrived, or the context has ended.
func (l *link) carry(ctx context.Context, d direction, messages <-chan message, to net.Conn, onFault func()) {
	start := time.Now()
	inFlight := make(chan message, queueLen)
	go func() {
		defer close(inFlight)
		for m := range messages {
			if m.at.Before(start) {
				m.at = start
			}
			for part := range slices.Chunk(m.bytes, undividedLen) {
				if d == l.records {
					l.dropIfDue()
				}
				for segment := range slices.Chunk(part, l.segmentLen()) {
					if ctx.Err() != nil {
						return
					}
					sent := l.reserve(d, m.at, len(segment))
					time.Sleep(time.Until(sent))
					l.carried.Add(int64(len(segment)))
					inFlight <- message{bytes: segment, at: sent.Add(l.roundTrip / 2)}
				}
			}
			if m.buffer != nil || m.breaks {
				inFlight <- message{buffer: m.buffer, breaks: m.breaks}
			}
		}
	}()
	for segment := range inFlight {
		switch {
		case segment.buffer != nil:
			buffers.Put(segment.buffer)
		case !sleepUntil(ctx, segment.at):
		// The segments of an ended connection are discarded.
		case segment.breaks:
			onFault()
		default:
			// The reader of this connection notices a failure too.
			n, _ := to.Write(segment.bytes)
			l.arrived.Add(int64(n))
		}
	}
}

func (l *link) dropIfDue() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if !isClosed(l.slow) && (l.carried.Load() >= fastBytes || time.Since(l.opened) >= fastTime) {
		l.log.Print("the link drops")
		l.freeAt = [2]time.Time{time.Now(), time.Now()}
		close(l.slow)
	}
}

// reserve returns when a segment will have left. It counts from the time when that was ready, so a late timer wastes no capacity.
func (l *link) reserve(d direction, ready time.Time, length int) time.Time {
	if l.rate == 0 {
		return ready
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	rate := fastRate
	if isClosed(l.slow) {
		rate = l.rate
	}
	if l.freeAt[d].Before(ready) {
		l.freeAt[d] = ready
	}
	l.freeAt[d] = l.freeAt[d].Add(time.Duration(length) * time.Second / time.Duration(rate))
	return l.freeAt[d]
}

// bytes returns the TCP payload of both directions.
func (l *link) bytes() int64 {
	if l.tls != nil {
		return l.encrypted.Load()
	}
	return l.carried.Load()
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(buffer []byte) (int, error) {
	n, err := c.Conn.Write(buffer)
	c.bytes.Add(int64(n))
	return n, err
}

// sleepUntil reports whether the context has lasted until then.
func sleepUntil(ctx context.Context, until time.Time) bool {
	if wait := time.Until(until); wait > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
	return ctx.Err() == nil
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
