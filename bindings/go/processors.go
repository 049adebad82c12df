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
	if metrics.Read(counts); counts[0].Value.Kind() != metrics.KindUint64 {
		return busyByYielding()
	}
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

// busyByYielding serves before Go 1.26, and tells only whether a processor is free. If none is, a
// goroutine that yields waits for another to be preempted, which takes 10 ms.
func busyByYielding() int {
	const rounds = 3 // the scheduler sometimes prefers the goroutine that has yielded
	for round, began := 0, uptime(); round < rounds; round++ {
		if runtime.Gosched(); uptime()-began > time.Millisecond {
			return runtime.GOMAXPROCS(0)
		}
	}
	return 0
}
