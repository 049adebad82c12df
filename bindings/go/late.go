package shardbus

// This file has what a goroutine gets from a durable entity after its handler has returned.

import (
	"time"
)

// lateState returns a copy if it can. A lock or connection in the state works only in the original.
func (t *turn) lateState(original any) any {
	a := t.owner
	a.kind.notices.once(t.method(), "left a goroutine that calls State after it has returned, "+
		"so its changes may be dropped; send the entity a message instead")
	if !a.kind.traits.onlyData() {
		if t.undone.Load() && !a.copyable() {
			a.intruded.Store(true)
		}
		a.kind.strays.Store(true)
		return original
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if t.lateCopy == nil || t.copiedAt != a.writes {
		t.lateCopy, t.copiedAt = a.baseline.restore(a.kind, a.id).state, a.writes
	}
	if t.lateCopy == nil {
		initial, _ := a.kind.initialState(a.id)
		t.lateCopy = initial.Interface()
	}
	return t.lateCopy
}

func (t *turn) undoneError() *Error {
	return fail(ErrStaleOwner, "%s of %v was rolled back; stop its work", t.method(), t.owner)
}

// admitLate lets a message go once its turn has succeeded, and all that it may show is reported.
func (t *turn) admitLate() *Error {
	a := t.owner
	if err := t.await(t.report()); err != nil {
		return err
	}
	if t.undone.Load() {
		return t.undoneError()
	}
	saved, err := t.saveStrayChange()
	if saved == nil {
		return err
	}
	t.peer.mu.Lock()
	a.session.send(control(kindEffect, a.number, effectSave, []byte{}, 0, 0, "", []byte{}))
	t.peer.mu.Unlock()
	return t.await(saved)
}

// report returns a channel that is closed when the turn is reported, or nil if it has been.
func (t *turn) report() chan struct{} {
	t.peer.mu.Lock()
	defer t.peer.mu.Unlock()
	if t.owner.session.turns.unreported[t.turn] != t {
		return nil
	}
	if t.awaited == nil {
		t.awaited = make(chan struct{})
	}
	return t.awaited
}

// saveStrayChange returns the channel of the next $save if the state has an unreported change.
func (t *turn) saveStrayChange() (chan struct{}, *Error) {
	a := t.owner
	if !t.borrowed.Load() || a.kind.traits.locksItself || a.ctx.Err() != nil {
		return nil, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busy > 0 || a.unchecked || !a.comparable() || !a.watched() && t.lateChecked {
		return nil, nil
	}
	t.lateChecked = true
	_, fields, _ := a.compare()
	switch {
	case len(fields) == 0:
		return nil, nil
	case a.kind.persistence == PersistEvents || a.suspect || a.saved == nil:
		a.recheck = true
		return nil, fail(ErrInvalidArgument, "%v cannot send: %s was changed outside a handler, "+
			"and will not be stored; send the entity a message that changes it", a, fields[0])
	case a.awaited == nil:
		a.awaited = make(chan struct{})
	}
	return a.awaited, nil
}

// await has a deadline, because the goroutine may hold a lock that the awaited turn needs.
func (t *turn) await(reported chan struct{}) *Error {
	if reported == nil {
		return nil
	}
	deadline := time.NewTimer(t.peer.config.Timeout)
	defer deadline.Stop()
	select {
	case <-reported:
		return nil
	case <-t.owner.ctx.Done():
		return t.owner.staleError()
	case <-deadline.C:
		return fail(ErrExpired, "not sent: %v did not save its changes within %v; send from a "+
			"handler, or raise Config.Timeout", t.owner, t.peer.config.Timeout)
	}
}

// carry adds a change from outside a turn to the first report whose answer may show it.
func (t *turn) carry(owed *changes) {
	if t.outcome != outcomeDone { // a failed read, whose caller has its error
		t.changes, t.effects, t.passivates = changes{}, nil, false
	}
	t.changes.state, t.changes.view = owed.state, owed.view
	data, err := t.changes.pack(t.owner.kind.version)
	if t.outcome, t.data = outcomeDone, data; err != nil {
		t.owner.session.lose(err.Error()) // nothing else takes back the answers of a read
	}
}
