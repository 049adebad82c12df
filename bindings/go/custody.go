package shardbus

import (
	"sync"
	"sync/atomic"
)

// Up to this size, a state is compared in every turn that does not save it.
const smallStateBytes = 128

// custody keeps a durable state equal to what its successful turns have made of it. Go cannot see
// the goroutines that a handler leaves behind, so custody compares the state with a baseline
// around turns, and moves on to a copy where such a goroutine must lose its hold.
type custody struct {
	intruded atomic.Bool // a goroutine of an undone turn has asked for the live state
	pinned   atomic.Bool // OnActivate may have set up aliases, which a copy would break

	mu       sync.Mutex // held for each comparison, so that no read starts during one
	baseline baseline
	writes   uint64        // tells whether a copy of the baseline is out of date
	busy     int           // turns between enter and leave
	awaited  chan struct{} // for the goroutines that wait for the next $save

	served     bool // a call has run
	overlapped bool // reads have run in parallel since busy was 0
	unchecked  bool // a handler may have made a change that the baseline lacks
	recheck    bool // the next turn compares, whatever the size
	suspect    bool // a goroutine of an undone turn may hold the live state
	exposed    bool // and that turn may have started one, so no handler gets this state
	condemned  bool // only a new activation can restore the state
}

// loan is one turn's part in custody.
type loan struct {
	borrowed atomic.Bool // State was called
	undone   atomic.Bool // nothing more of this turn is sent

	entered, saved bool
	goroutines     uint64        // the census at its start, or 0 if a copy makes that needless
	spawned        bool          // it was undone, and the census had grown
	audited        bool          // the state is compared before and after it
	sampled        bool          // its events are also replayed for that
	packed         []byte        // the state after an audited handler
	changed        []string      // the fields that it should not have changed
	owed           *changes      // what settle has to commit
	awaited        chan struct{} // closed with its report

	// The mutex of custody guards these.
	lateCopy    any
	copiedAt    uint64
	lateChecked bool
}

// replayable is false if recovery may build what a packed state lacks, by replaying every event.
func (k *kind) replayable() bool {
	return k.persistence == PersistState || k.snapshotEvery > 0 ||
		!k.traits.unsaved && !k.traits.pointers
}

// copyable is true if a copy of the state is as good as a new activation.
func (a *activation) copyable() bool {
	return !a.kind.traits.unsaved && !a.pinned.Load() && a.kind.replayable()
}

// watched is true if every turn compares: where that is cheap, or has proved to be needed.
func (a *activation) watched() bool {
	return len(a.baseline.state) <= smallStateBytes || a.kind.strays.Load()
}

func (a *activation) compare() (live []byte, fields []string, locked bool) {
	if live, locked = a.peek(); locked {
		return nil, nil, true
	}
	return live, a.kind.differences(a.baseline.packed(a.kind, a.id), live), false
}

// comparable is false if a difference from the baseline would prove nothing.
func (a *activation) comparable() bool {
	return a.baseline.state != nil && (len(a.baseline.events) == 0 || a.kind.replayable())
}

func (a *activation) rebase(live []byte) { a.baseline, a.unchecked = baseline{state: live}, false }

// replaceState leaves the present state to whoever holds it, and continues from the baseline.
func (a *activation) replaceState() bool {
	if !a.copyable() {
		return false
	}
	state := a.baseline.restore(a.kind, a.id).state
	if state != nil {
		a.state, a.suspect, a.exposed = state, false, false
	}
	return state != nil
}

func (t *turn) method() string {
	switch {
	case len(t.calls) > 0:
		return t.calls[0].method
	case t.kind == kindActivate:
		return "OnActivate"
	}
	return "OnDeactivate"
}

// recover rebuilds the state and takes it into custody.
func (t *turn) recover() error {
	a, k := t.owner, t.owner.kind
	if err := a.recover(t.state); err != nil {
		return err
	}
	if a.rebase(a.saved); a.saved == nil {
		a.rebase(a.packUnused())
	}
	events := k.persistence == PersistEvents
	if events && a.isNew && a.needsFirstSnapshot(a.baseline.state) {
		a.firstSnapshot, a.initial = true, a.baseline.state
		if a.baseline.restore(k, a.id).state == nil { // its first events may complete it
			a.initial = []byte{}
		}
	}
	if k.onActivate != nil {
		a.busy, t.entered = 1, true
		t.audited, t.sampled = events, a.session.welcome.testing
	}
	return nil
}

// pin ends OnActivate.
func (t *turn) pin() {
	t.close()
	t.owner.pinned.Store(t.borrowed.Load())
}

// enter settles what has changed since the last turn, and returns false if this one cannot run.
func (t *turn) enter() bool {
	a, method := t.owner, t.method()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.busy++
	t.entered, a.overlapped = true, a.busy > 1
	if method == saveMethod {
		t.awaited, a.awaited = a.awaited, nil
	}
	saves := a.kind.persistence == PersistState && !t.readOnly && method != saveMethod &&
		method != viewMethod
	if !saves {
		t.sampled = t.inSample()
		t.audited = t.sampled || a.watched()
	}
	if a.busy == 1 && a.exposed && !a.replaceState() && t.kind == kindInvoke {
		a.condemned = a.condemned || a.session.welcome.slots // an older node would drop its timers
	}
	if a.busy == 1 && !a.condemned {
		intruded := a.intruded.Load() && a.intruded.Swap(false)
		if saves && a.suspect || !saves && (t.audited || a.recheck || intruded) {
			t.settle()
		}
	}
	if a.served = true; t.readOnly || !a.copyable() {
		t.goroutines = goroutines.count()
	}
	return !a.condemned
}

// settle commits or undoes a change that was made outside any turn.
func (t *turn) settle() {
	a, k := t.owner, t.owner.kind
	if a.recheck = false; !a.comparable() {
		if t.sampled || a.baseline.state != nil {
			live, _ := a.peek()
			a.rebase(live)
		}
		return
	}
	live, fields, locked := a.compare()
	if a.recheck = locked; locked {
		return
	}
	if len(fields) == 0 {
		a.rebase(live)
		return
	}
	culprit := "a goroutine that outlived its handler"
	if a.unchecked {
		culprit = "an earlier handler or one of its goroutines"
	} else {
		k.strays.Store(true)
	}
	for _, field := range fields {
		k.notices.once(field, "was changed by %s; change it only in a running handler of "+
			"Handle, and under PersistEvents only in Apply", culprit)
	}
	switch events := k.persistence == PersistEvents; {
	case !events && !a.suspect && a.saved != nil:
		t.owed = &changes{}
		if a.condemned = t.collect(t.owed, true) != nil; a.condemned || t.owed.state == nil {
			t.owed = nil
		}
		a.rebase(a.saved)
	case events && !a.suspect && a.unchecked: // a handler's own change goes on, as in audit
		a.rebase(live)
	case a.replaceState():
	case a.served:
		a.condemned = true
	default: // the goroutine is the hook's, so each new activation would end here too
		a.rebase(live)
	}
}

// reclaim takes the state back from a write that has refused its call. It returns false if the
// entity has to be rebuilt.
func (t *turn) reclaim() bool {
	a := t.owner
	a.mu.Lock()
	defer a.mu.Unlock()
	if !t.mayHoldState() && !t.emitted && !a.pinned.Load() {
		return true
	}
	live, fields, locked := a.compare()
	if locked || len(fields) > 0 {
		return false
	}
	if a.rebase(live); !t.mayHoldState() || a.replaceState() {
		return true
	}
	a.suspect, a.recheck = true, true
	return !t.spawned && !a.kind.strays.Load()
}

// markUndone cuts a durable turn off. It comes before any comparison, whose allocations may start
// goroutines of the runtime.
func (t *turn) markUndone() {
	if t.owner.kind.durable() && !t.undone.Swap(true) {
		t.spawned = t.goroutines != 0 && goroutines.count() > t.goroutines
	}
}

// cleanSnapshot makes the snapshot of a suspect state from its events alone.
func (t *turn) cleanSnapshot() {
	a := t.owner
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.suspect || !a.kind.replayable() {
		return
	}
	after := a.baseline
	after.add(t.changes.events)
	if clean := after.packed(a.kind, a.id); clean != nil {
		t.changes.state, a.recheck = clean, true
	}
}

// mayHoldState is false if the goroutines of a closed turn can get only a copy of the state.
func (t *turn) mayHoldState() bool { return t.borrowed.Load() || !t.owner.kind.traits.onlyData() }

func (t *turn) leave() {
	t.owner.mu.Lock()
	defer t.owner.mu.Unlock()
	t.release()
}

// release brings the baseline up to date with a turn that has ended. It needs the mutex.
func (t *turn) release() {
	a := t.owner
	if !t.entered {
		return
	}
	t.entered = false
	a.busy--
	undone, last := t.undone.Load(), a.busy == 0 && t.packed != nil
	switch {
	case t.readOnly && undone && t.mayHoldState() && last && a.replaceState():
	case t.readOnly:
		a.suspect = a.suspect || undone && t.mayHoldState()
		a.exposed = a.exposed || t.spawned && t.mayHoldState()
		if a.unchecked = true; last {
			a.rebase(t.packed)
		}
	case undone || t.outcome != outcomeDone:
	case a.kind.persistence == PersistState:
		if a.writes++; t.saved && a.saved != nil {
			a.rebase(a.saved)
		}
		a.recheck = true // one more pack for each write keeps a run of reads cheap
	default:
		a.writes++
		t.recordEvents()
	}
}

func (t *turn) recordEvents() {
	a := t.owner
	switch {
	case t.changes.state != nil:
		a.rebase(t.changes.state)
	case t.packed != nil:
		a.rebase(t.packed)
	case a.baseline.add(t.changes.events):
		a.unchecked = true
	case a.suspect && a.kind.replayable():
		a.rebase(a.baseline.packed(a.kind, a.id))
	default:
		live, _ := a.peek()
		a.rebase(live)
	}
}
