package shardbus

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// busyGoroutines estimates how many goroutines besides the caller have or want a processor.
func busyGoroutines() int {
	counts := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"},
		{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(counts)
	if counts[1].Value.Uint64() > 0 { // some may be about to block
		runtime.Gosched()
		metrics.Read(counts)
	}
	if counts[0].Value.Uint64() > 1 && counts[1].Value.Uint64() == 0 {
		// A thread that looks for work counts as running, and waking the caller has started one.
		pauseThread(20 * time.Microsecond)
		metrics.Read(counts)
	}
	return int(counts[0].Value.Uint64()+counts[1].Value.Uint64()) - 1
}
