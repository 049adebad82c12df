package shardbus

// This file finds the changes of a handler that a recovery would lose.

import (
	"errors"
	"fmt"
	"strings"
)

const (
	firstSamples = 16
	sampleEvery  = 4096
)

func (t *turn) inSample() bool {
	calls := t.owner.kind.handlers[t.method()].calls
	if calls == nil || t.owner.session.welcome.testing {
		return true
	}
	count := calls.Add(1)
	return count <= firstSamples || count%sampleEvery == 0
}

// audit checks a turn whose handler has succeeded or is read-only. Of reads that overlap, the last
// one checks for all.
func (t *turn) audit() error {
	a := t.owner
	if a.intruded.Load() {
		return errors.New("a goroutine of a handler that had failed used the state during this " +
			"call; wait for goroutines before returning")
	}
	if !t.audited {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busy > 1 {
		t.release()
	}
	if !t.entered || t.changes.erase || !a.comparable() {
		return nil
	}
	expected := t.packed // from applyChecked
	if len(t.changes.events) == 0 || t.sampled && a.kind.replayable() {
		after := a.baseline
		after.add(t.changes.events)
		expected = after.packed(a.kind, a.id)
	}
	if t.packed, _ = a.peek(); t.packed != nil && expected != nil {
		t.changed = append(t.changed, a.kind.differences(expected, t.packed)...)
	}
	return t.blame(t.changed)
}

// applyChecked applies an event. Where audit cannot replay it, the state is compared around it.
func (t *turn) applyChecked(event []byte) error {
	a, k, expected := t.owner, t.owner.kind, t.packed
	t.emitted, t.packed = true, nil
	if !t.sampled || k.replayable() || len(t.changes.events) >= firstSamples {
		return k.events.apply(a.state, event, storing)
	}
	if len(t.changes.events) == 0 {
		expected = a.baseline.state
	}
	if live, locked := a.peek(); expected != nil && !locked {
		t.changed = append(t.changed, k.differences(expected, live)...)
	}
	before := a.packConstants()
	err := k.events.apply(a.state, event, storing)
	for i, after := range a.packConstants() {
		if before[i] == nil || after == nil || sameValue(before[i], after) {
			continue
		}
		const fault = "changed a %T that entities share; have New make one for each"
		if k.notices.once("Apply", fault, a.constants[i]); a.session.welcome.testing {
			err = fmt.Errorf("its Apply "+fault, a.constants[i])
		}
	}
	t.packed, _ = a.peek()
	return err
}

func (o *object) packConstants() (packed [][]byte) {
	for _, constant := range o.constants {
		data, _ := (&object{kind: o.kind, state: constant}).peek()
		packed = append(packed, data)
	}
	return packed
}

// blame logs the changes of a handler that are not stored. They are an error on a testing node.
func (t *turn) blame(fields []string) error {
	if len(fields) == 0 {
		return nil
	}
	fault := "outside Apply, or Apply is not deterministic; make each change from an event alone"
	if t.readOnly {
		fault = "although it is read-only; add it with Handle, or tag a cache `msgpack:\"-\"`"
	}
	if t.owner.overlapped {
		fault += " (another read ran at the same time, and may be the cause)"
	}
	for _, field := range fields {
		t.owner.kind.notices.once(t.method()+" changed "+field, "%s", fault)
	}
	// OnActivate also runs after a recovery, so it may well make the same change each time.
	if !t.owner.session.welcome.testing || t.kind == kindActivate {
		return nil
	}
	return fmt.Errorf("%s changed %s %s", t.method(), strings.Join(fields, ", "), fault)
}
