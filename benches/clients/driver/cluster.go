package main

import (
	"fmt"
	"log"
	"net/netip"
	"os/exec"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A cluster is one that tests/kafka/cluster has started.
type cluster struct {
	admin
	brokers []netip.AddrPort // in the order of their node IDs, which start at 1
}

func newCluster(address string) *cluster {
	c := &cluster{admin: must(newAdmin(address))}
	check(retry(c.findCoordinators))
	metadata := must(kmsg.NewPtrMetadataRequest().RequestWith(background, c))
	c.brokers = make([]netip.AddrPort, len(metadata.Brokers))
	for _, broker := range metadata.Brokers {
		c.brokers[broker.NodeID-1] = netip.AddrPortFrom(netip.MustParseAddr(broker.Host), uint16(broker.Port))
	}
	return c
}

// findCoordinators has the cluster create its internal topics, so that the first draws do not wait for them.
func (c *cluster) findCoordinators() error {
	const groupType, shareType = 0, 2
	for keyType, key := range map[int8]string{groupType: "bench", shareType: "bench:AAAAAAAAAAAAAAAAAAAAAA:0"} {
		request := kmsg.FindCoordinatorRequest{CoordinatorType: keyType, CoordinatorKeys: []string{key}}
		response, err := request.RequestWith(background, c.SeedBrokers()[0])
		if err == nil {
			err = kerr.ErrorForCode(response.Coordinators[0].ErrorCode)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) routes() (routes []route) {
	for _, broker := range c.brokers {
		routes = append(routes, route{anyPort, broker})
	}
	return routes
}

// createGroup returns the name of a new group. If it becomes a share group, it starts at the earliest offset, and skips
// aborted records.
func (c *cluster) createGroup() string {
	group := newName()
	check(retry(func() error { return c.startAtEarliest(group) }))
	check(retry(func() error { return c.configureGroup(group, "share.isolation.level", "read_committed") }))
	return group
}

func (c *cluster) setFetchQuota(clientID string, bytesPerSecond int) error {
	request := kmsg.NewPtrAlterClientQuotasRequest()
	request.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: &clientID}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "consumer_byte_rate", Value: float64(bytesPerSecond)}},
	}}
	response, err := request.RequestWith(background, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Entries[0].ErrorCode)
}

func (c *cluster) createTopicFor(d draw) topic {
	configs := []kmsg.CreateTopicsRequestTopicConfig{{Name: "max.message.bytes", Value: new(fmt.Sprint(d.batchLimit))}}
	if d.compactedRecords > 0 {
		configs = append(configs, promptCompaction...)
	}
	return must(c.createReplicatedTopic(row{partitions: d.partitions}, d.replicas(), configs...))
}

// deleteTopic only logs a failure, because a leftover topic does not affect the other draws.
func (c *cluster) deleteTopic(t topic) {
	if err := t.delete(); err != nil {
		log.Printf("cannot delete %s: %v", t.name, err)
	}
}

// control runs the launcher's command "kill" or "restart" for a broker.
func (c *cluster) control(command string, broker netip.AddrPort) {
	node := slices.Index(c.brokers, broker) + 1
	output, err := exec.Command("tests/kafka/cluster", command, fmt.Sprint(c.brokers[0].Port()), fmt.Sprint(node)).CombinedOutput()
	if err != nil {
		log.Fatalf("cannot %s the broker at %s: %v\n%s", command, broker, err, output)
	}
}
