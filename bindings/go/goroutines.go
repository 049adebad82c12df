package shardbus

import (
	"runtime/metrics"
	"sync"
)

// census tells whether the application has started a goroutine between two moments. Go counts them
// only for the whole process, so a difference need not be due to the handler that was running.
type census struct {
	mu      sync.Mutex
	own     uint64
	created [1]metrics.Sample
}

var goroutines = census{created: [1]metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}}

// start runs a goroutine of this package, which is not counted.
func (c *census) start(run func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.own++
	go run()
}

// count is never 0.
func (c *census) count() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	metrics.Read(c.created[:])
	return c.created[0].Value.Uint64() - c.own
}
