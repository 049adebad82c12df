package shardbus

import (
	"bytes"
	"math"
	"reflect"
	"time"
)

// needsFirstSnapshot is true if recovery might apply a new entity's events to another initial
// state. A type without snapshots gets one only on evidence.
func (o *object) needsFirstSnapshot(initial []byte) bool {
	k := o.kind
	if !k.hasNew || initial == nil {
		return false
	}
	if !k.varies.Load() {
		other := reflect.New(k.stateType).Interface()
		if k.snapshotEvery < 0 {
			other = k.newState(o.id)
		}
		tree, _ := newTreeReader(initial).read(maxStoredDepth)
		if len(k.differences(initial, k.tryPack(other))) > 0 || holdsTime(tree, time.Now()) {
			k.varies.Store(true)
		}
	}
	return k.varies.Load()
}

// holdsTime finds a time, also as text or a number. It may be too coarse for two calls to differ.
func holdsTime(tree any, now time.Time) (found bool) {
	switch x := tree.(type) {
	case extension:
		var at time.Time
		return decode(x, &at) == nil && !at.IsZero()
	case str:
		for _, offset := range []time.Duration{-day, 0, day} {
			found = found || bytes.Contains(x, []byte(now.Add(offset).Format("2006-01-02")))
		}
	case uint64:
		return holdsTime(float64(x), now)
	case float64:
		for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
			found = found || math.Abs(x/perSecond-float64(now.Unix())) < (366*day).Seconds()
		}
	case []any:
		for _, item := range x {
			found = found || holdsTime(item, now)
		}
	case map[string]any:
		for _, item := range x {
			found = found || holdsTime(item, now)
		}
	}
	return found
}
