// On a link, each Kafka client has a program that takes ROLE BROKER TOPIC COUNT PAUSE VALUES CA.
//
// A sender sends COUNT records, waits PAUSE seconds after each, and exits when all have an outcome. A consumer prints the number of
// each record that it receives, until it is killed. Its group has the topic's name. CA is a file of certificates, or empty for no TLS.

package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"bench/records"

	"github.com/twmb/franz-go/pkg/kgo"
)

type role string

const (
	producer          role = "producer"
	outboxProducer    role = "outbox"
	spool             role = "spool"
	bridge            role = "bridge"
	partitionConsumer role = "consumer"
	groupConsumer     role = "group"
	shareConsumer     role = "share"
	// These two run their jobs with `serve`.
	groupServer role = "group-serve"
	shareServer role = "share-serve"
)

func (r role) isShareMember() bool { return r == shareConsumer || r == shareServer }
func (r role) isGroupMember() bool { return r == groupConsumer || r == groupServer }

func (r role) sends() bool { return r == producer || r == outboxProducer || r == spool || r == bridge }

type contender struct {
	client string
	role   role
}

const (
	java       = "java"
	librdkafka = "librdkafka"
	mosquitto  = "mosquitto"
)

var contenders = []contender{
	{ours, producer}, {java, producer}, {librdkafka, producer},
	{ours, outboxProducer}, {ours, spool}, {mosquitto, bridge},
	{ours, partitionConsumer},
	{ours, groupConsumer}, {java, groupConsumer}, {librdkafka, groupConsumer},
	{ours, shareConsumer}, {java, shareConsumer}, {librdkafka, shareConsumer},
}

// start opens the link, and starts the contender.
func (t *trial) start() {
	check(os.Mkdir(filepath.Join(t.dir, "data"), 0o755))
	if t.role == bridge {
		t.startBridge()
		return
	}
	t.link.isKafka = true
	t.link.routes = []route{{anyPort, netip.MustParseAddrPort(t.bench.broker)}}
	t.link.listen(t.ctx)
	if t.role.sends() {
		go t.watchTopic()
	}
	if t.role == spool {
		t.startSpool()
	} else {
		t.startClient()
	}
}

func (t *trial) startClient() {
	command := map[string][]string{
		ours:       {t.program("links-bench")},
		java:       {"java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "Links"},
		librdkafka: {os.Getenv("PYTHON"), t.program("librdkafka.py")},
	}[t.client]
	ca := ""
	if t.tls {
		ca = t.program("certificate.pem")
	}
	t.launch(append(command, string(t.role), t.link.address(), t.topics[0].name, strconv.Itoa(t.records),
		strconv.Itoa(int(t.pause.Seconds())), t.program("values"), ca)...)
}

func (t *trial) startSpool() {
	address := t.port()
	config := fmt.Sprintf("upstream.bootstrap = [\"%s\"]\n", t.link.address())
	if t.tls {
		config += fmt.Sprintf("upstream.tls.ca = %q\n", t.program("certificate.pem"))
	}
	config += fmt.Sprintf("[[listener]]\nlisten = \"%s\"\nspool.dir = \"spool\"\n", address)
	linger := ""
	if t.spoolLinger > 0 {
		config += "compress = \"zstd\"\n"
		linger = fmt.Sprint(", linger_seconds = ", t.spoolLinger.Seconds())
	}
	for _, topic := range t.topics {
		// The backlog, and what a file needs besides.
		mib := 16 + t.records*2*t.valueLen>>20
		config += fmt.Sprintf("spool.topics.%s = { size = \"%dMiB\", partitions = 1%s }\n", topic.name, mib, linger)
	}
	t.launch(t.program("kafka-view-gateway"), "--config", t.writeFile("gateway.toml", config))
	go func() {
		connection := t.dial(address)
		if connection == nil {
			return
		}
		connection.Close()
		client := must(kgo.NewClient(kgo.SeedBrokers(address.String()), records.Compression("none")))
		defer client.Close()
		t.feed(func(key, value []byte) {
			client.Produce(t.ctx, &kgo.Record{Topic: t.topics[0].name, Key: key, Value: value}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.end(fmt.Errorf("the spool refuses a record: %w", err))
				}
			})
		})
		<-t.ctx.Done()
	}()
}

// feed hands the records to a store at the near end of the link.
func (t *trial) feed(send func(key, value []byte)) {
	for number := range t.records {
		send(binary.BigEndian.AppendUint64(nil, uint64(number)), t.bench.values.Of(number, t.valueLen))
		if !sleepUntil(t.ctx, time.Now().Add(t.pause)) {
			return
		}
	}
}

// watchTopic counts the records that the broker has stored. It does not use the link.
func (t *trial) watchTopic() {
	start := map[string]map[int32]kgo.Offset{t.topics[0].name: {0: kgo.NewOffset().At(0)}}
	client := must(kgo.NewClient(t.bench.admin.seed, kgo.ConsumePartitions(start)))
	defer client.Close()
	for t.ctx.Err() == nil {
		fetches := client.PollFetches(t.ctx)
		if err := fetches.Err(); err != nil {
			t.end(err)
		}
		fetches.EachRecord(func(record *kgo.Record) { t.verify(record.Key, record.Value) })
	}
}

// verify counts a record if it has the value that was sent.
func (t *trial) verify(key, value []byte) {
	number := binary.BigEndian.Uint64(key)
	if !bytes.Equal(value, t.bench.values.Of(int(number), t.valueLen)) {
		t.end(fmt.Errorf("record %d has the wrong value", number))
	}
	t.arrive(number)
}

// launch runs a program until the trial ends. It counts the numbers that the program prints, and logs its messages.
func (t *trial) launch(arguments ...string) {
	t.processes.Go(func() {
		err := runProgram(t.ctx, filepath.Join(t.dir, "data"), arguments, t.log, func(line string) {
			if number, err := strconv.ParseUint(line, 10, 64); err == nil {
				t.arrive(number)
			} else {
				t.log.Print(line)
			}
		})
		if err != nil {
			t.end(err)
		}
		sleepUntil(t.ctx, time.Now().Add(countingDelay))
		t.end(errSenderDone)
	})
}

// dial waits until a program listens. It returns nil if the trial ends first.
func (t *trial) dial(address netip.AddrPort) net.Conn {
	for sleepUntil(t.ctx, time.Now().Add(50*time.Millisecond)) {
		if connection, err := net.Dial("tcp", address.String()); err == nil {
			return connection
		}
	}
	return nil
}

func (t *trial) writeFile(name, text string) string {
	file := filepath.Join(t.dir, name)
	check(os.WriteFile(file, []byte(text), 0o644))
	return file
}
