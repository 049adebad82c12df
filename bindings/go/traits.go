package shardbus

import (
	"reflect"
	"sync"

	"github.com/vmihailenco/tagparser/v2"
)

// traits says what a state may hold that its stored form does not show.
type traits struct {
	unsaved     bool // fields that are not stored, apart from mutexes
	locks       bool
	pointers    bool // two of them may lead to one value
	locksItself bool // a Marshal method may take a lock
}

func traitsOf(t reflect.Type) (found traits) {
	found.add(t, false, map[reflect.Type]bool{})
	return found
}

// onlyData is true if a loaded copy can stand in for the state, even in the middle of a function.
func (found traits) onlyData() bool { return !found.unsaved && !found.locks }

func (found *traits) add(t reflect.Type, marshaled bool, seen map[reflect.Type]bool) {
	s := shapeOf(t)
	if seen[t] || s.trusted {
		return
	}
	seen[t], marshaled = true, marshaled || s.hasMethods()
	switch t.Kind() {
	case reflect.Interface:
		found.pointers = true
		for _, member := range declaredVariants().members[t] {
			found.add(member, marshaled, seen)
		}
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Array:
		found.pointers = found.pointers || t.Kind() == reflect.Pointer
		found.add(t.Elem(), marshaled, seen)
	case reflect.Struct:
		for _, f := range s.hidden { // a pointer or interface may hold what is left out
			found.unsaved = found.unsaved || f.omission() != nil || f.shape().form == ""
		}
		for i := 0; i < t.NumField(); i++ {
			f := t.Field(i)
			found.locksItself = found.locksItself || marshaled && holdsNoData(f.Type)
			switch {
			case f.Type == reflect.TypeFor[sync.Mutex](), f.Type == reflect.TypeFor[sync.RWMutex]():
				found.locks = true
			case tagparser.Parse(f.Tag.Get("msgpack")).Name == "-" || holdsNoData(f.Type):
				found.unsaved, found.locksItself = true, found.locksItself || marshaled
			default:
				found.add(f.Type, marshaled, seen)
			}
		}
	}
}
