package shardbus

import (
	"context"
	"time"
)

const (
	readPause = 100 * time.Millisecond
	pollTime  = 30 * time.Second
)

// read sends an ask of a watch or query, and repeats it after transient errors until ctx ends.
// Those asks change nothing, so a repeat needs no operation id.
func (p *peer) read(ctx context.Context, m message) ([]byte, *Error) {
	for {
		attempt := m
		reply, err := p.readOnce(ctx, &attempt)
		if err == nil {
			return reply, nil
		}
		if p.isClosed() {
			return nil, errClosed()
		}
		// If a node has stopped, another may be up.
		transient := err.Code == ErrStopped || err.Code.Retryable() && err.Code != ErrNoSuchType
		if transient && err.RetryAfter == 0 && ctx.Err() == nil && p.wasDrained(&attempt) {
			continue
		}
		deadline, bounded := ctx.Deadline()
		hopeless := bounded && err.RetryAfter > 0 && time.Until(deadline) < err.RetryAfter
		if !transient || hopeless || !sleep(ctx, err.pause(ctx, readPause)) {
			return nil, err
		}
	}
}

func (p *peer) readOnce(ctx context.Context, m *message) ([]byte, *Error) {
	if m.typeName == watchType {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, pollTime)
		defer cancel()
	}
	return p.ask(ctx, m)
}
