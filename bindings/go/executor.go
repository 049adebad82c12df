package shardbus

import (
	"runtime"
	"time"
)

const (
	maxStarting = 8
	maxIdle     = 64
	quickTime   = 100 * time.Microsecond // waking another thread for less gains nothing
	paceMemory  = 8                      // turns
)

// pace is what the recent turns of a method have shown. It decides only how soon other work moves
// to another goroutine and how soon a wait is noticed. The peer's mutex guards it.
type pace struct {
	last    time.Duration
	quick   int // grows with each quick turn, and is halved by any other
	blocked int // counts down from the last turn that was found waiting
}

func (p *pace) slow() bool { return p.quick < paceMemory/2 }

func (p *pace) record(took time.Duration) {
	if p.last = took; took < quickTime {
		p.quick = min(p.quick+1, paceMemory)
	} else {
		p.quick /= 2
	}
}

// executor runs the ready turns of a session. One goroutine takes quick turns one after another.
// Another joins before a slow turn, or at the next inspection, so no turn depends on the end of
// another entity's. Apart from work and execute, its methods need the peer's mutex.
type executor struct {
	turns    *scheduler
	ready    fifo[*activation]
	starting int         // goroutines that are about to take a turn
	idle     []chan bool // of goroutines that are kept for their grown stacks
}

func (x *executor) add(a *activation) {
	if !a.ready {
		a.ready = true
		x.ready.push(a)
	}
}

// summon has up to `count` goroutines on their way to the ready turns.
func (x *executor) summon(count int) {
	for ; x.starting < min(count, x.ready.len()); x.starting++ {
		if last := len(x.idle) - 1; last >= 0 {
			x.idle[last] <- true
			x.idle = x.idle[:last]
		} else {
			goroutines.start(x.work)
		}
	}
}

// dispatch sees to it that the ready turns will start.
func (x *executor) dispatch() {
	if x.ready.len() == 0 {
		return
	}
	if x.turns.slots.inspectBy(uptime() + inspectInterval); !x.turns.slots.hasQuickTurn() {
		x.summon(1)
	}
}

func (x *executor) stop() {
	for _, wake := range x.idle {
		close(wake)
	}
	x.idle, x.ready = nil, fifo[*activation]{}
}

func (x *executor) work() {
	s, wake := x.turns, make(chan bool, 1)
	mu := &s.session.peer.mu
	for kept := true; kept; kept = kept && <-wake {
		mu.Lock()
		if len(s.slots.holders) > 0 {
			// Few turns may start in each round of Go's run queue. A node without slots can send
			// thousands that compute, which would delay the PINGs until the session is lost.
			mu.Unlock()
			runtime.Gosched()
			mu.Lock()
		}
		x.starting--
		for t := x.take(); t != nil; t = x.take() {
			mu.Unlock()
			if x.execute(t); len(s.slots.holders) >= s.slots.size {
				break
			}
		}
		if kept = len(x.idle) < maxIdle && s.session.open(); kept {
			x.idle = append(x.idle, wake)
		}
		x.leave()
		mu.Unlock()
	}
}

func (x *executor) leave() {
	x.turns.session.flush()
	x.dispatch()
}

// take starts the next turn, or returns nil.
func (x *executor) take() *turn {
	for s := x.turns; x.ready.len() > 0; {
		a, now := x.ready.pop(), uptime()
		a.ready = false
		t := s.begin(a, now)
		if t == nil {
			continue
		}
		if s.slots.occupy(t, now); t.pace.blocked > 0 {
			x.summon(maxStarting)
		}
		if t.pace.slow() {
			s.session.flush()
			x.summon(1)
		}
		return t
	}
	return nil
}

// execute returns with the mutex locked, unless the handler ends the goroutine.
func (x *executor) execute(t *turn) {
	returned := false
	defer func() {
		t.took = uptime() - t.began
		t.peer.mu.Lock()
		if x.turns.finish(t); !returned {
			x.leave()
			t.peer.mu.Unlock()
		}
	}()
	t.run()
	returned = true
}
