package shardbus

import (
	"context"
	"testing"
	"time"
)

func TestAHandlersContextEndsAlikeWheneverItIsFirstUsed(t *testing.T) {
	for _, early := range []bool{true, false} {
		for left, want := range map[time.Duration]error{0: context.Canceled,
			time.Hour: context.Canceled, time.Second: context.DeadlineExceeded} {
			owner := &turn{received: time.Now().Add(-time.Minute)}
			s := owner.context(context.Background(), incoming{timeLeft: left})
			if !early {
				s.end()
			}
			child, cancel := context.WithCancel(s)
			s.end()
			if _, bounded := child.Deadline(); child.Err() != want || s.Err() != want ||
				bounded != (left > 0) || handlerOf(child) != s {
				t.Errorf("%v, %v: got %v and %v", early, left, s.Err(), child.Err())
			}
			cancel()
		}
	}
}
