package shardbus

import (
	"bytes"
	"fmt"
	"reflect"
)

// baseline is what a durable state should be between two turns: a packed state and the events
// since. Keeping the events spares each write from packing the state.
type baseline struct {
	state  []byte // nil if it could not be packed
	events [][]byte
	weight int // of the events
}

// add returns false once the events outweigh the state, which bounds both memory and packing.
func (b *baseline) add(events [][]byte) bool {
	const allowance = 8 << 10
	for _, event := range events {
		b.events, b.weight = append(b.events, event), b.weight+len(event)+itemOverhead
	}
	return b.weight <= len(b.state)+allowance
}

// contained runs code of the application for a check, which must not fail a call by itself.
func contained(run func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	return run()
}

func (how rules) tryEncode(pointer any) (data []byte, err error) {
	err = contained(func() (err error) {
		data, err = how.encode(reflect.ValueOf(pointer).Elem())
		return err
	})
	return data, err
}

// tryPack returns nil for a value that cannot be saved. For a live state, use peek.
func (k *kind) tryPack(pointer any) []byte {
	data, _ := k.saving.tryEncode(pointer)
	return data
}

// packUnused is tryPack for a state that no handler has seen.
func (o *object) packUnused() []byte {
	data, _ := o.saving().tryEncode(o.state)
	return data
}

// restore returns an object whose state equals the baseline, or is nil.
func (b *baseline) restore(k *kind, id string) *object {
	o := &object{kind: k, id: id, state: reflect.New(k.stateType).Interface()}
	if b.state == nil || contained(func() (err error) {
		if k.traits.unsaved { // Apply may need what New sets
			err = o.load(b.state, k.loading)
		} else {
			err = k.loading.decode(b.state, o.state)
		}
		for i := 0; err == nil && i < len(b.events); i++ {
			err = k.events.apply(o.state, b.events[i], storing)
		}
		return err
	}) != nil {
		o.state = nil
	}
	return o
}

// packed returns the baseline with its events applied, or nil.
func (b *baseline) packed(k *kind, id string) []byte {
	if len(b.events) == 0 {
		return b.state
	}
	return b.restore(k, id).packUnused()
}

// differences names the fields in which two packed states differ. Bytes alone cannot tell, because
// a Marshal method may write one value in several ways.
func (k *kind) differences(a, b []byte) (fields []string) {
	if a != nil && bytes.Equal(a, b) {
		return nil
	}
	fields = []string{k.stateType.String()}
	_ = contained(func() error {
		first, second := reflect.New(k.stateType), reflect.New(k.stateType)
		if a != nil && b != nil && storing.decode(a, first.Interface()) == nil &&
			storing.decode(b, second.Interface()) == nil {
			fields = k.differingFields(fields[0], first.Elem(), second.Elem(), 0)
		}
		return nil
	})
	return fields
}

func (k *kind) differingFields(path string, a, b reflect.Value, depth int) (fields []string) {
	const deepest = 4 // a recursive type has endless paths
	switch a, b = reflect.Indirect(a), reflect.Indirect(b); {
	case a.IsValid() != b.IsValid():
		return []string{path}
	case !a.IsValid():
	case shapeOf(a.Type()).isRecord() && depth < deepest:
		for _, f := range shapeOf(a.Type()).saved {
			fields = append(fields,
				k.differingFields(path+"."+f.Name, f.in(a, false), f.in(b, false), depth+1)...)
		}
	case !reflect.DeepEqual(a.Interface(), b.Interface()) &&
		!sameValue(k.tryPack(a.Addr().Interface()), k.tryPack(b.Addr().Interface())):
		return []string{path}
	}
	return fields
}
