package main

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// For a partition without records, kfake's ShareFetch response has null in their place. The schema forbids that, and
// the Java client refuses it as ours does. This listener sends empty records instead, and changes nothing else.
type listener struct{ net.Listener }

type connection struct {
	net.Conn
	request bytes.Buffer
	// The version of each ShareFetch in flight, by correlation ID.
	versions sync.Map
}

func listen(network, address string) (net.Listener, error) {
	inner, err := net.Listen(network, address)
	return listener{inner}, err
}

func (l listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	return &connection{Conn: inner}, err
}

func (c *connection) Read(into []byte) (int, error) {
	if c.request.Len() == 0 {
		if _, err := io.CopyN(&c.request, c.Conn, 4); err != nil {
			return 0, err
		}
		if _, err := io.CopyN(&c.request, c.Conn, int64(binary.BigEndian.Uint32(c.request.Bytes()))); err != nil {
			return 0, err
		}
		if frame := c.request.Bytes(); len(frame) >= 12 && kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == kmsg.ShareFetch {
			c.versions.Store(binary.BigEndian.Uint32(frame[8:]), int16(binary.BigEndian.Uint16(frame[6:])))
		}
	}
	return c.request.Read(into)
}

// Write takes one whole response, as kfake writes them.
func (c *connection) Write(frame []byte) (int, error) {
	const headerEnd = 9 // after the length, the correlation ID and an empty set of tags
	version, isShareFetch := c.versions.LoadAndDelete(binary.BigEndian.Uint32(frame[4:]))
	if !isShareFetch {
		return c.Conn.Write(frame)
	}
	response := kmsg.ShareFetchResponse{Version: version.(int16)}
	if err := response.ReadFrom(frame[headerEnd:]); err != nil {
		return 0, err
	}
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			if topic.Partitions[i].Records == nil {
				topic.Partitions[i].Records = []byte{}
			}
		}
	}
	repaired := response.AppendTo(bytes.Clone(frame[:headerEnd]))
	binary.BigEndian.PutUint32(repaired, uint32(len(repaired)-4))
	_, err := c.Conn.Write(repaired)
	return len(frame), err
}
