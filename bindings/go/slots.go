package shardbus

import "time"

const (
	inspectInterval = time.Millisecond
	blockingTime    = 300 * time.Microsecond // a method that usually waits is watched this long
	computeTime     = time.Second            // see patience
)

// slots implements the pool of lib/wire/SLOTS.md, which is Go's processors. Go does not say which
// goroutine has blocked, so as many turns keep a slot as there are busy goroutines, and the newer
// ones are released. Every turn is released in the end. The peer's mutex guards it.
type slots struct {
	session *session
	size    int
	holders []*turn       // started and not released, oldest first
	due     time.Duration // the uptime of the next inspection, or 0

	running int    // turns, released or not
	overdue int    // running turns that were released although they seemed to compute
	foreign [2]int // the last counts of busy goroutines while no turn was running
}

func (s *slots) inspectBy(at time.Duration) {
	if s.due == 0 || at < s.due {
		if s.due = at; !s.session.receiving {
			signal(s.session.wake)
		}
	}
}

func (s *slots) occupy(t *turn, now time.Duration) {
	t.began, s.holders = now, append(s.holders, t)
	if s.running++; t.pace.blocked > 0 {
		s.inspectBy(now)
	} else {
		s.inspectBy(now + inspectInterval)
	}
}

func (s *slots) remove(t *turn) (held bool) {
	for i := len(s.holders) - 1; i >= 0; i-- {
		if s.holders[i] == t {
			last := i + copy(s.holders[i:], s.holders[i+1:])
			s.holders[last], s.holders = nil, s.holders[:last]
			return true
		}
	}
	return false
}

func (s *slots) vacate(t *turn) {
	if s.running--; t.overdue {
		s.overdue--
	}
	if t.outcome != outcomeExpired {
		t.pace.record(t.took)
	}
	if s.remove(t) && t.pace.blocked > 0 {
		t.pace.blocked--
	}
}

// release does nothing for a turn that holds no slot.
func (s *slots) release(t *turn) {
	if !s.remove(t) {
		return
	}
	if t.pace.quick = 0; s.session.welcome.slots && t.kind != kindDeactivate {
		s.session.makeRoom(0)
		s.session.reports.release(t.turn, uptime()-t.began)
		s.session.flush()
	}
}

func (s *slots) hasQuickTurn() bool {
	return len(s.holders) > 0 && !s.holders[len(s.holders)-1].pace.slow()
}

// suspects is true if a turn may be waiting.
func (s *slots) suspects(now time.Duration) bool {
	for _, t := range s.holders {
		if t.suspect(now) {
			return true
		}
	}
	return false
}

func (t *turn) suspect(now time.Duration) bool {
	return now-t.began >= blockingTime || t.pace.blocked > 0 && now >= t.began
}

// patience is how long a computing turn keeps other entities out. It grows with the turns that have
// outlasted it, so that a backlog of long ones does not move into the worker.
func (s *slots) patience(t *turn) time.Duration {
	return computeTime + min(2*t.pace.last, computeTime*time.Duration(s.overdue/s.size))
}

// review releases the turns that the goroutines which were busy at `now` do not account for.
func (s *slots) review(busy int, now time.Duration) {
	if s.running == 0 {
		s.foreign = [2]int{s.foreign[1], busy}
	}
	s.foreign[1] = min(s.foreign[1], busy)
	computing := busy - s.overdue - min(s.foreign[0], s.foreign[1])
	for i := len(s.holders) - 1; i >= 0; i-- {
		switch t := s.holders[i]; {
		case i >= computing && t.suspect(now):
			t.pace.blocked = paceMemory
			s.release(t)
		case now-t.began >= s.patience(t):
			t.overdue = true
			s.overdue++
			s.release(t)
		}
	}
}

// plan sets the next inspection. They become rare while the same turns keep computing.
func (s *slots) plan(now time.Duration) {
	if s.due = 0; len(s.holders) == 0 {
		return
	}
	newest := s.holders[len(s.holders)-1]
	age := now - newest.began
	if s.due = now; newest.pace.blocked == 0 || age >= blockingTime {
		s.due += min(inspectInterval+age/4, tickInterval)
	}
}
