package main

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"shardbus"
)

var patientFlags = []string{"--handoff-timeout=60s", "--leave-timeout=90s", "--failure-timeout=30s"}

// keepCalling sends numbered tells and checks them with asks, until the result is called.
func keepCalling(t *testing.T, client *shardbus.Client) (stop func()) {
	var over atomic.Bool
	ctx := patience(t)
	wait := together(4, func(i int) error {
		ref, slowest := client.Entity("t", fmt.Sprint(i)), time.Duration(0)
		for sent, last := 0, false; !last; sent++ {
			last = over.Load()
			if err := ref.Tell(ctx, "add", 1); err != nil {
				return err
			}
			began := time.Now()
			if got, err := shardbus.Ask[int](ctx, ref, "get", nil); err != nil || got != sent+1 {
				return fmt.Errorf("after %d tells: %d, %v", sent+1, got, err)
			}
			if took := time.Since(began); took > slowest {
				slowest = took
			}
		}
		t.Log("slowest ask:", slowest)
		return nil
	})
	return func() {
		over.Store(true)
		for _, err := range wait() {
			check(t, err)
		}
	}
}

func (n node) restart(t *testing.T, flags ...string) node {
	n.signal(t, syscall.SIGTERM)
	check(t, n.process.Wait())
	flags = append(flags, "--peer-listen=tcp://127.0.0.1:0") // the next port may be taken
	return startNodeAt(t, n.address, append(flags, patientFlags...)...)
}

func (n node) awaitMembership(t *testing.T) {
	client := connect(t, n.address)
	expect(t, client.Entity("t", "other"), "get", nil, 0) // only a member can route this
	check(t, client.Close(patience(t)))
}

func TestRestartsInTurnFailNoCall(t *testing.T) {
	a := startNode(t, patientFlags...)
	first := host(t, counters(shardbus.PersistNone), a.address)
	b := startNode(t, append(patientFlags, "--seeds="+a.address)...)
	b.awaitMembership(t)
	host(t, counters(shardbus.PersistNone), a.address, b.address)
	client := connect(t, a.address, b.address)
	check(t, first.Stop(patience(t)))
	stop := keepCalling(t, client)
	for i := 0; i < 4; i++ {
		a, b = b, a.restart(t, "--seeds="+b.address)
		b.awaitMembership(t)
	}
	stop()
	check(t, client.Close(patience(t)))
}

func TestRestartOfAClientsOnlyNodeFailsNoCall(t *testing.T) {
	home := startNode(t, patientFlags...)
	host(t, counters(shardbus.PersistNone), home.address)
	only := startNode(t, append(patientFlags, "--seeds="+home.address)...)
	only.awaitMembership(t)
	client := connect(t, only.address)
	stop := keepCalling(t, client)
	only.restart(t, "--seeds="+home.address)
	stop()
	check(t, client.Close(patience(t)))
}

func TestStopOfTheLastHostUsesItsDeadlineForQueuedTells(t *testing.T) {
	n, hosted := startNode(t, "--handoff-timeout=30s"), counters(shardbus.PersistNone)
	var handled atomic.Int32
	action(hosted, "slowly", func(entity, any) error {
		time.Sleep(100 * time.Millisecond)
		handled.Add(1)
		return nil
	})
	worker, client := host(t, hosted, n.address), connect(t, n.address)
	expect(t, client.Entity("t", "a"), "add", 1, 1)
	for i := 0; i < 40; i++ {
		tell(t, client.Entity("t", "a"), "slowly")
	}
	check(t, client.Flush(patience(t)))
	check(t, worker.Stop(patience(t)))
	same(t, handled.Load(), 40)
}
