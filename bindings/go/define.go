package shardbus

import "time"

const defaultIdleTimeout = 5 * time.Minute

// Define declares an entity type whose state is an S. Add its methods with Handle and HandleRead,
// and set any further fields of the result before StartWorker.
//
//   - It is durable. It stores its state, or its events once Apply is called.
//   - A payload with an unknown key, or with a value of the wrong type, is refused with
//     ErrDecodeFailed. A missing field is zero.
//   - It has StrictState, and sends and stores values as with Config.PortableValues.
//   - An entity leaves memory after five idle minutes, unless the type has Remember or is changed
//     to PersistNone.
//   - A node refuses it with ErrConfigMismatch if it could not load what an earlier release of the
//     same Version has stored.
func Define[S any](name string) *Type[S] {
	return &Type[S]{Name: name, Persistence: PersistState, StrictState: true, defined: true}
}

// idleTimeout returns 0 for never. By default, idleness must not lose a state or end Remember.
func (t *Type[S]) idleTimeout() time.Duration {
	switch {
	case t.defined && t.IdleTimeout < 0:
		return 0
	case t.defined && t.Persistence != PersistNone && !t.Remember:
		return orDefault(t.IdleTimeout, defaultIdleTimeout)
	}
	return t.IdleTimeout
}
