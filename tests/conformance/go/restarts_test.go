package main

import (
	"sync/atomic"
	"testing"
	"time"

	"shardbus"
)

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
