package shardbus

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
)

// object is an entity's state, and what the node knows of it.
type object struct {
	kind   *kind
	id     string
	state  any // nil until it is loaded
	active bool
	// Durable: the stored state, which need not be written again. Otherwise: a moved state, kept
	// until the activation succeeds.
	saved                   []byte
	revision, stateRevision uint64
	startError              error
	isNew                   bool   // nothing was stored when it was recovered, nor written since
	firstSnapshot           bool   // its next events are stored with a snapshot
	initial                 []byte // the state before those

	aliases   *aliases // nil unless New may have kept a reference into the state
	marks     int      // in the last save
	constants []any    // see initialState
}

func (o *object) String() string { return fmt.Sprintf("%s %q", o.kind.name, o.id) }

// load makes the state from its encoding, or a new one from nil.
func (o *object) load(data []byte, how rules) error {
	k := o.kind
	var state any
	if k.durable() && k.hasNew {
		var own reflect.Value
		own, o.constants = k.initialState(o.id)
		if state = own.Interface(); k.traits.unsaved && holdsReferences(own.Elem()) {
			o.aliases = aliasesOf(k, state)
		}
	} else {
		state = k.newState(o.id)
	}
	var err error
	if o.aliases != nil && data != nil {
		err = o.aliases.load(k, data, how, state)
	} else {
		err = how.decode(data, state)
	}
	if err != nil {
		return fmt.Errorf("cannot load the state: %w", err)
	}
	o.state = state
	return nil
}

func (o *object) saving() rules {
	how := o.kind.saving
	if o.aliases != nil {
		how.marks = o.aliases.inPlace
	}
	return how
}

func (o *object) save() ([]byte, error) {
	how := o.kind.saving
	if o.marks = 0; o.aliases != nil {
		how.marks = func(f *field, v reflect.Value) bool {
			marked := o.aliases.inPlace(f, v)
			if marked {
				o.marks++
			}
			return marked
		}
	}
	data, err := how.encode(reflect.ValueOf(o.state).Elem())
	if err != nil {
		return nil, fmt.Errorf("cannot save the state: %w", err)
	}
	return data, nil
}

// addView writes the portable forms, because SQL and the other languages read views.
func (o *object) addView(c *changes) (err error) {
	view := o.kind.view(o.state)
	if isNil(reflect.ValueOf(view)) { // the portable form of a nil map is an empty one
		view = nil
	}
	if c.view, err = encode(view, true); err != nil {
		return fmt.Errorf("cannot encode the view: %w", err)
	}
	return nil
}

// recover rebuilds a durable entity from the node's recovery record.
func (o *object) recover(record []byte) error {
	var p parser
	tree, err := newTreeReader(record).read(maxDepth)
	items := p.array(tree, 5, 6)
	o.revision, o.stateRevision = p.integer(items[0]), p.integer(items[1])
	version, state, events := p.integer(items[2]), p.bytes(items[3]), p.list(items[4])
	if err != nil || p.bad {
		return errors.New("the node sent no readable stored data")
	}
	if k := o.kind; items[5] != nil && k.hasNew { // an added field is in no snapshot
		o.firstSnapshot = o.needsFirstSnapshot(k.tryPack(k.newState(o.id)))
	}
	if o.isNew = state == nil && len(events) == 0; state != nil {
		state, err = o.upgrade("State", o.kind.upgradeState, version, state)
	}
	if err == nil {
		err = o.load(state, o.rulesFor(version))
	}
	if err == nil && state != nil && o.kind.persistence == PersistState &&
		version == uint64(o.kind.version) && len(events) == 0 {
		// Another writer's bytes for the same value must not count as a change.
		if own, err := o.save(); err == nil && sameValue(own, state) {
			o.saved = own
		}
	}
	for i := 0; i < len(events) && err == nil; i++ {
		event := p.array(events[i], 2, 2)
		version, data := p.integer(event[0]), p.bytes(event[1])
		if p.bad || o.kind.events == nil {
			return errors.New("cannot replay the stored events; set a function with Apply")
		}
		if data, err = o.upgrade("Event", o.kind.upgradeEvent, version, data); err == nil {
			err = o.kind.events.apply(o.state, data, o.rulesFor(version))
		}
	}
	if err == nil && len(events) > 0 && o.checkAliases() != nil {
		return o.recover(record) // this time, the alias follows the load
	}
	return err
}

func (o *object) rulesFor(version uint64) rules {
	how := o.kind.loading
	how.upgraded = version != uint64(o.kind.version)
	return how
}

func (o *object) upgrade(what string, convert Upgrade, stored uint64, data []byte) ([]byte, error) {
	current := uint64(o.kind.version)
	if stored == current {
		return data, nil
	}
	if stored > current || convert == nil {
		return nil, fmt.Errorf("the stored data has version %d and the type has version %d; "+
			"run newer code, or set Upgrade%s for older data", stored, current, what)
	}
	value, err := convert(int(stored), func(old any) error { return upgrading.decode(data, old) })
	if err == nil && value == nil { // the next save would make the loss permanent
		err = fmt.Errorf("the result of Upgrade%s is nil for version %d", what, stored)
	}
	if err != nil {
		return nil, err
	}
	how := upgrading
	how.lenient = o.kind.saving.lenient
	return how.encode(reflect.ValueOf(&value).Elem())
}

// commit adds the state to a writing turn's changes if it has to be stored.
func (o *object) commit(c *changes) error {
	k := o.kind
	snapshot := k.snapshotEvery > 0 && o.revision-o.stateRevision >= uint64(k.snapshotEvery)
	first := o.firstSnapshot && len(c.events) > 0
	o.firstSnapshot = o.firstSnapshot && !first
	if first {
		c.initial, o.initial = o.initial, nil
	}
	if c.erase {
		o.revision++
		return nil
	}
	if k.persistence == PersistEvents && !snapshot {
		if first { // the write does not depend on it
			data, locked := o.peek()
			if o.firstSnapshot = locked; data != nil && c.reserve(len(data)) == nil {
				c.state, o.stateRevision = data, o.revision
			}
		}
		return nil
	}
	marks := o.marks
	data, err := o.save()
	if err != nil {
		return err
	}
	if k.persistence == PersistState &&
		(bytes.Equal(data, o.saved) || marks != o.marks && sameValue(data, o.saved)) {
		o.saved = data
		return nil
	}
	if err := c.reserve(len(data)); err != nil {
		return err
	}
	if k.persistence == PersistState {
		o.saved = data
		o.revision++
	}
	c.state, o.stateRevision = data, o.revision
	return nil
}
