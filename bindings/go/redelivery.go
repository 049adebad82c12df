package shardbus

import (
	"fmt"
	"time"
)

// Redelivery has a reminder or outbox message delivered again, with the same MessageID, if its
// handler fails. A rejection is final. After the last attempt the message becomes a dead letter.
type Redelivery struct {
	MaxAttempts int           // including the first; default 5
	Backoff     time.Duration // the first pause, which doubles after each failure; default 100 ms
	MaxBackoff  time.Duration // the longest pause; default 1 minute
}

// encode returns the form of lib/wire/WORKERS.md, in which the method "" stands for all others.
func (r Redelivery) encode(method string) ([]any, error) {
	attempts := orDefault(r.MaxAttempts, 5)
	first := orDefault(r.Backoff, 100*time.Millisecond)
	longest := orDefault(r.MaxBackoff, time.Minute)
	switch {
	case attempts < 1 || attempts > 1_000_000:
		return nil, fmt.Errorf("MaxAttempts is %d; use 1 to 1000000", attempts)
	case first < 0 || first > 365*day:
		return nil, fmt.Errorf("its Backoff is %v; use 1ms to a year", first)
	case longest < first || longest > 365*day:
		return nil, fmt.Errorf("MaxBackoff is %v; use %v to a year", longest, first)
	}
	return []any{method, attempts, millis(first), millis(longest)}, nil
}
