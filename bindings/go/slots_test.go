package shardbus

import (
	"testing"
	"time"
)

func TestBusyGoroutinesDecideHowManyTurnsKeepASlot(t *testing.T) {
	s, method, now := slots{session: &session{peer: &peer{}}, size: 2}, &pace{}, time.Hour
	expect := func(started int, later time.Duration, busy, holders int) {
		t.Helper()
		for ; started > 0; started-- {
			s.occupy(&turn{pace: method}, now)
		}
		now += later
		if s.review(busy, now); len(s.holders) != holders {
			t.Fatalf("%d turns keep a slot instead of %d", len(s.holders), holders)
		}
	}
	expect(0, 0, 2, 0) // the application has two busy goroutines of its own
	expect(0, 0, 2, 0)
	expect(2, inspectInterval, 2, 0) // they account for no turn
	expect(0, 0, 0, 0)
	expect(3, inspectInterval, 2, 2)
	expect(0, computeTime, 2, 0)
	expect(2, inspectInterval, 2, 0) // nor do the overdue turns
	method.last = time.Minute
	expect(2, computeTime, 4, 2)
	expect(0, computeTime, 4, 0)
}
