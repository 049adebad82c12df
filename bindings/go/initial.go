package shardbus

// This file makes the result of Type.New one entity's own.

import "reflect"

// initialState returns a state that shares no stored data with another entity. The exception is a
// state that is never loaded, whose program may compare pointers with constants: those are kept.
func (k *kind) initialState(id string) (state reflect.Value, constants []any) {
	state, twin := reflect.ValueOf(k.newState(id)), reflect.Value{}
	c := copies{done: map[reference]replacement{},
		keepsPointers: k.traits.pointers && k.persistence == PersistEvents && k.snapshotEvery < 0}
	if (k.traits.unsaved || c.keepsPointers) && holdsReferences(state.Elem()) {
		// An unsaved field may be an alias, so only what a second call returns again is copied.
		state, twin = reflect.ValueOf(k.newState(id)), state.Elem()
	}
	c.unshare(state.Elem(), twin)
	return state, c.constants
}

func holdsReferences(v reflect.Value) (found bool) {
	switch s := shapeOf(v.Type()); {
	case s.isTime:
		return false
	case s.isRecord() || v.Kind() == reflect.Array:
		eachPart(v, v, func(part, _ reflect.Value) { found = found || holdsReferences(part) })
		return found
	}
	return mayRefer(v.Type()) && !v.IsZero()
}

func mayRefer(t reflect.Type) bool {
	return t.Kind() >= reflect.Array && t.Kind() != reflect.String
}

// eachPart visits the stored parts of v as settable values, each with the same part of `other` or
// an invalid value.
func eachPart(v, other reflect.Value, visit func(part, counterpart reflect.Value)) {
	var none reflect.Value
	paired := other.IsValid() && !isNil(other)
	pair := func(part reflect.Value, find func() reflect.Value) {
		if paired {
			visit(part, find())
		} else {
			visit(part, none)
		}
	}
	switch v.Kind() {
	case reflect.Struct:
		s := shapeOf(v.Type())
		for _, fields := range [][]*field{s.pointers, s.saved} {
			for _, f := range fields {
				if !f.behindPointer && f.omission() == nil {
					pair(f.in(v, false), func() reflect.Value { return f.in(other, false) })
				}
			}
		}
	case reflect.Pointer:
		pair(v.Elem(), other.Elem)
	case reflect.Interface:
		if content := copyOf(v.Elem()); (&typeCheck{lenient: true}).check(content.Type()) == nil {
			paired = paired && other.Elem().Type() == content.Type()
			pair(content, func() reflect.Value { return copyOf(other.Elem()) })
			v.Set(content)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; mayRefer(v.Type().Elem()) && i < v.Len(); i++ {
			paired = paired && i < other.Len()
			pair(v.Index(i), func() reflect.Value { return other.Index(i) })
		}
	case reflect.Map:
		for items := v.MapRange(); mayRefer(v.Type().Elem()) && items.Next(); {
			key, item, counterpart := items.Key(), copyOf(items.Value()), none
			if paired && other.MapIndex(key).IsValid() {
				counterpart = copyOf(other.MapIndex(key))
			}
			if visit(item, counterpart); v.MapIndex(key).IsValid() { // NaN is never found
				v.SetMapIndex(key, item)
			}
		}
	}
}

// reference identifies a pointer, map or slice.
type reference struct {
	container
	length int
}

func referenceOf(v reflect.Value) (r reference, isOne bool) {
	if kind := v.Kind(); kind == reflect.Slice {
		r.length = v.Len()
	} else if kind != reflect.Pointer && kind != reflect.Map {
		return r, false
	}
	r.container = container{shapeOf(v.Type()), v.Pointer()}
	return r, true
}

// replacement has what has taken the place of a reference, and the original to keep it allocated.
type replacement struct{ original, own reflect.Value }

type copies struct {
	done          map[reference]replacement
	keepsPointers bool
	constants     []any // the shared pointers that were kept
}

// unshare copies all that v refers to, unless its twin shows that it was made for this state.
func (c *copies) unshare(v, twin reflect.Value) {
	s := shapeOf(v.Type())
	if !mayRefer(s.Type) || s.isTime || v.IsZero() {
		return
	}
	if r, isOne := referenceOf(v); isOne {
		entry, repeated := c.done[r]
		if repeated {
			v.Set(entry.own)
			return
		}
		if entry.original = copyOf(v); !twin.IsValid() || twin.IsNil() || twin.Pointer() == r.address {
			if c.keepsPointers && v.Kind() == reflect.Pointer {
				if twin.IsValid() && !twin.IsNil() {
					c.constants = append(c.constants, v.Interface())
				}
				return
			}
			v.Set(fill(emptyLike(v), v))
		}
		entry.own = copyOf(v)
		c.done[r] = entry
	} else if s.hasMethods() { // only its methods can copy it, and only if they lose nothing
		own := reflect.New(s.Type)
		if data, err := storing.encode(v); err == nil && !traitsOf(s.Type).unsaved &&
			storing.decode(data, own.Interface()) == nil {
			v.Set(own.Elem())
		}
		return
	}
	eachPart(v, twin, c.unshare)
}

func emptyLike(v reflect.Value) reflect.Value {
	switch v.Kind() {
	case reflect.Map:
		return reflect.MakeMapWithSize(v.Type(), v.Len())
	case reflect.Slice:
		return reflect.MakeSlice(v.Type(), v.Len(), v.Len())
	}
	return reflect.New(v.Type().Elem())
}

// fill gives a pointer, map or slice the content of another.
func fill(target, source reflect.Value) reflect.Value {
	switch target.Kind() {
	case reflect.Map:
		for _, key := range target.MapKeys() {
			target.SetMapIndex(key, reflect.Value{})
		}
		for items := source.MapRange(); items.Next(); {
			target.SetMapIndex(items.Key(), items.Value())
		}
	case reflect.Slice:
		reflect.Copy(target, source)
	default:
		target.Elem().Set(source.Elem())
	}
	return target
}
