package shardbus

import (
	"fmt"
	"reflect"
)

// aliases makes a reference that New has kept mean the same after a load as before it.
//
// Such a reference is an alias while the stored field still holds it, and a copy of the defaults
// once the field was replaced. Only the live state shows which, so a save marks the fields that
// still hold what New gave them, and a load moves their data back into those references.
type aliases struct {
	given map[placement]reflect.Value // the value keeps its address from being used again
	cut   []cutReference
}

type placement struct {
	field *field
	reference
}

// cutReference is a part of the initial state that a load has replaced, with a shallow copy.
type cutReference struct{ live, before reflect.Value }

func heldBy(v reflect.Value) (reference, bool) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || isNil(v) || v.Kind() == reflect.Slice && v.Len() == 0 {
		return reference{}, false
	}
	return referenceOf(v)
}

func aliasesOf(k *kind, initial any) *aliases {
	l, how := &aliases{given: map[placement]reflect.Value{}}, k.saving
	how.marks = func(f *field, v reflect.Value) bool {
		if r, isOne := heldBy(v); isOne {
			l.given[placement{f, r}] = copyOf(v)
		}
		return false
	}
	_, _ = how.tryEncode(initial) // it only visits the fields
	return l
}

func (l *aliases) inPlace(f *field, v reflect.Value) bool {
	r, isOne := heldBy(v)
	return isOne && l.given[placement{f, r}].IsValid()
}

// load decodes into an initial state, whose references must be the entity's own.
func (l *aliases) load(k *kind, data []byte, how rules, state any) error {
	root := reflect.ValueOf(state).Elem()
	initial, marked, used := copyOf(root), map[reference]bool{}, map[reference]bool{}
	how.marks = func(_ *field, v reflect.Value) bool {
		r, isOne := heldBy(v)
		marked[r] = isOne
		return isOne
	}
	if err := how.decode(data, state); err != nil {
		return err
	}
	var rejoin func(loaded, initial reflect.Value)
	rejoin = func(loaded, initial reflect.Value) {
		if !initial.IsValid() || isNil(initial) || isNil(loaded) {
			return
		}
		r, isOne := referenceOf(initial)
		other, _ := referenceOf(loaded)
		if isOne && (other == r || used[r]) || !isOne && shapeOf(loaded.Type()).hasMethods() {
			return
		}
		if eachPart(loaded, initial, rejoin); !isOne || other.length != r.length {
			return
		}
		if _, written := k.writtenAliases.Load(r.shape); written || marked[other] {
			used[r] = true
			loaded.Set(fill(initial, loaded))
		} else {
			l.cut = append(l.cut, cutReference{copyOf(initial), fill(emptyLike(initial), initial)})
		}
	}
	rejoin(root, initial)
	return nil
}

// checkAliases finds a write through a reference that a load has cut off, because the data had no
// mark for it. Defaults are never written, so later loads treat its type as an alias.
func (o *object) checkAliases() (err error) {
	if o.aliases == nil {
		return nil
	}
	k, unchanged := o.kind, o.aliases.cut[:0]
	for _, c := range o.aliases.cut {
		if reflect.DeepEqual(c.live.Interface(), c.before.Interface()) || sameValue(
			k.tryPack(c.live.Addr().Interface()), k.tryPack(copyOf(c.before).Addr().Interface())) {
			unchanged = append(unchanged, c)
		} else if r, _ := referenceOf(c.live); !holds(reflect.ValueOf(o.state), r) {
			k.writtenAliases.Store(r.shape, true)
			err = fmt.Errorf("a %v from New was changed after a load had replaced it in the state; "+
				"repeat the call, and prefer the stored field to a second reference", r.shape)
		}
	}
	o.aliases.cut = unchanged
	return err
}

// cheap is true if checkAliases costs little beside the write of one event.
func (l *aliases) cheap() bool {
	const fewItems = 256
	items := len(l.cut)
	for i := 0; i < len(l.cut) && items <= fewItems; i++ {
		if before := l.cut[i].before; before.Kind() != reflect.Pointer {
			items += before.Len()
		}
	}
	return items <= fewItems
}

func holds(state reflect.Value, wanted reference) bool {
	seen := map[reference]bool{}
	var visit func(v, none reflect.Value)
	visit = func(v, none reflect.Value) {
		if r, isOne := referenceOf(v); !isNil(v) && !seen[r] {
			seen[r] = isOne
			eachPart(v, none, visit)
		}
	}
	visit(state, reflect.Value{})
	return seen[wanted]
}
