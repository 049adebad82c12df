package shardbus

import (
	"sync"
	"time"
)

// waiter is what an ask blocks on. Reusing it spares each ask a channel, a timer and a context.
type waiter struct {
	done  chan answer
	timer *time.Timer // sends timedOut, for a context without a deadline
}

var timedOut = &Error{Code: ErrTimeout}

var waiters = sync.Pool{New: func() any {
	return &waiter{done: make(chan answer, 2)} // neither the peer nor the timer ever blocks
}}

func (w *waiter) expireAfter(timeout time.Duration) {
	if w.timer == nil {
		w.timer = time.AfterFunc(timeout, func() { w.done <- answer{err: timedOut} })
	} else {
		w.timer.Reset(timeout)
	}
}

// wait returns false if the timer or `cancelled` came first.
func (w *waiter) wait(cancelled <-chan struct{}) (a answer, answered bool) {
	if cancelled == nil {
		a = <-w.done
		return a, a.err != timedOut
	}
	select {
	case a = <-w.done:
		return a, a.err != timedOut
	case <-cancelled:
		return a, false
	}
}
