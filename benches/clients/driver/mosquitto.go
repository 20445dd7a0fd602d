package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os/user"
	"slices"

	"bench/records"
)

const mqttTopic = "readings"

// The first bytes of packets in MQTT 3.1.1.
const (
	mqttConnect     = 0x10
	mqttPublishQoS1 = 0x32
	mqttSubscribe   = 0x82
)

// startBridge runs a mosquitto at each end of the link. The near one keeps its queue on disk, and forwards with QoS 1.
func (t *trial) startBridge() {
	far := t.port()
	t.link.routes = []route{{anyPort, far}}
	t.link.listen(t.ctx)
	near := t.port()
	bridging := fmt.Sprintf("persistence true\nconnection uplink\naddress %s\ntopic %s out 1\n", t.link.address(), mqttTopic)
	if t.tls {
		bridging += "bridge_cafile " + t.program("certificate.pem") + "\n"
	}

	subscriber := t.startMosquitto("far", far, "")
	if subscriber == nil {
		return
	}
	const packetID, qos = "\x00\x01", "\x00"
	subscriber.send(mqttSubscribe, []byte(packetID), mqttString(mqttTopic), []byte(qos))
	subscriber.receive()
	go func() {
		for body := subscriber.receive(); body != nil; body = subscriber.receive() {
			payload := body[len(mqttString(mqttTopic)):]
			t.verify(payload[:records.KeyLen], payload[records.KeyLen:])
		}
	}()

	publisher := t.startMosquitto("near", near, bridging)
	if publisher == nil {
		return
	}
	go t.feed(func(key, value []byte) {
		publisher.send(mqttPublishQoS1, mqttString(mqttTopic), []byte(packetID), key, value)
		publisher.receive()
	})
}

// startMosquitto returns a session with a new broker, or nil if the trial ends first.
func (t *trial) startMosquitto(name string, address netip.AddrPort, settings string) *mqttSession {
	config := fmt.Sprintf("user %s\nallow_anonymous true\nmax_queued_messages 0\nlistener %d %s\n%s",
		must(user.Current()).Username, address.Port(), address.Addr(), settings)
	t.launch("mosquitto", "-c", t.writeFile(name+".conf", config))
	connection := t.dial(address)
	if connection == nil {
		return nil
	}
	context.AfterFunc(t.ctx, func() { connection.Close() })
	s := &mqttSession{connection, bufio.NewReader(connection), t.end}
	const level, cleanSession, noKeepAlive = "\x04", "\x02", "\x00\x00"
	s.send(mqttConnect, mqttString("MQTT"), []byte(level+cleanSession+noKeepAlive), mqttString("driver"))
	s.receive()
	return s
}

// An mqttSession has just enough of MQTT to publish and subscribe.
type mqttSession struct {
	connection net.Conn
	reader     *bufio.Reader
	fail       func(error)
}

func (s *mqttSession) send(kind byte, fields ...[]byte) {
	body := slices.Concat(fields...)
	if _, err := s.connection.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(body))), body...)); err != nil {
		s.fail(err)
	}
}

// receive returns the body of the next packet, or nil after a failure.
func (s *mqttSession) receive() []byte {
	// If this fails, so does the next read.
	_, _ = s.reader.Discard(1)
	length, err := binary.ReadUvarint(s.reader)
	body := make([]byte, length)
	if err == nil {
		_, err = io.ReadFull(s.reader, body)
	}
	if err != nil {
		s.fail(err)
		return nil
	}
	return body
}

func mqttString(text string) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...)
}
