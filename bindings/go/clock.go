package shardbus

import (
	"context"
	"time"
)

// Now returns the wall clock. With the context of a handler or hook whose node was started with
// --testing, it returns the clock that the test moves.
func Now(ctx context.Context) time.Time {
	if s := handlerOf(ctx); s != nil {
		if ms := s.turn.owner.session.testTime.Load(); ms != 0 {
			return time.UnixMilli(ms)
		}
	}
	return time.Now()
}

var epoch = time.Now()

// uptime reads only the monotonic clock, which halves the cost of time.Now.
func uptime() time.Duration { return time.Since(epoch) }

// testClock is the envelope of lib/wire/TESTING.md.
type testClock struct{ unixMs, flush uint64 }

func (s *session) setClock(clock testClock) {
	s.testTime.Store(int64(clock.unixMs))
	if clock.flush == 0 {
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		payload, _ := marshal(clock.flush)
		// It fails only with the session, and then the node no longer waits for it.
		_, _ = s.peer.ask(ctx, &message{typeName: "$node", method: "test_flushed", payload: payload})
	}()
}
