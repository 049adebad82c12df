package shardbus

import (
	"errors"
	"reflect"
	"sync"
)

var errLocked = errors.New("the application holds a lock of the state")

type mutex interface {
	TryLock() bool
	Unlock()
}

// heldLocks has the application's mutexes that a check has taken to read a live state. It never
// waits for one, because the holder may be waiting for the entity.
type heldLocks struct {
	held      map[mutex]bool
	forbidden bool // a Marshal method may want them too
}

func isLock(t reflect.Type) bool {
	t = pointee(t)
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() ||
		t == reflect.TypeFor[sync.Locker]()
}

// take locks the mutexes of a struct and of the structs that are part of it.
func (l *heldLocks) take(record reflect.Value) bool {
	for i := 0; i < record.NumField(); i++ {
		switch f := exposed(record.Field(i)); {
		case isNil(f):
		case isLock(f.Type()):
			if f.Kind() == reflect.Struct {
				f = f.Addr()
			}
			m, usable := f.Interface().(mutex)
			if !usable || l.forbidden || !l.held[m] && !m.TryLock() {
				return false
			}
			l.held[m] = true
		case f.Kind() == reflect.Struct && shapeOf(f.Type()).isRecord() && !l.take(f):
			return false
		}
	}
	return true
}

// peek packs the live state for a check. The result is nil if it is locked or cannot be saved.
func (o *object) peek() (data []byte, locked bool) {
	how := o.saving()
	if !o.kind.traits.onlyData() {
		how.locks = &heldLocks{map[mutex]bool{}, o.kind.traits.locksItself}
		defer func() {
			for m := range how.locks.held {
				m.Unlock()
			}
		}()
	}
	data, err := how.tryEncode(o.state)
	return data, errors.Is(err, errLocked)
}
