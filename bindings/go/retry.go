package shardbus

import (
	"context"
	"strings"
	"time"
)

// RetryPolicy says how Ask repeats after a retryable error. The zero value is a good default.
// It waits at least for the RetryAfter of an error, even beyond MaxBackoff.
type RetryPolicy struct {
	MaxAttempts    int           // including the first; 0: as many as fit the deadline
	AttemptTimeout time.Duration // 0: all the time that is left
	Backoff        time.Duration // doubles after each attempt, with jitter; default 10 ms
	MaxBackoff     time.Duration // default 1 s
}

func (r RetryPolicy) ask(ctx context.Context, p *peer, m *message) ([]byte, *Error) {
	if r.Backoff <= 0 {
		r.Backoff = 10 * time.Millisecond
	}
	if r.MaxBackoff <= 0 {
		r.MaxBackoff = time.Second
	}
	began := time.Now()
	deadline, _ := ctx.Deadline()
	slot, hasSlot := m.ensureOperation(deadline.Sub(began))
	var uncertain *Error // of an attempt that may have taken effect
	var overload *Error
	for attempts, backoff := 1, min(r.Backoff, r.MaxBackoff); ; attempts++ {
		if m.repeat = uncertain != nil; m.repeat {
			m.setHeader("$repeat", true)
		}
		reply, err := r.attempt(ctx, p, m, began)
		// A rejection settles earlier attempts too: had one succeeded, this would be its reply.
		if err == nil || err.Code == ErrRejected {
			if hasSlot && uncertain == nil { // an uncertain attempt may still arrive
				idSlots.release(slot)
			}
			return reply, err
		}
		pause := err.pause(ctx, backoff/2+upTo(backoff/2))
		backoff = min(2*backoff, r.MaxBackoff)
		transient := err.Code.Retryable() || err.Code == ErrStopped // another node may be up
		again := transient && attempts != r.MaxAttempts && time.Until(deadline) > pause &&
			ctx.Err() == nil && !p.isClosed()
		if again && !sleep(ctx, pause) {
			own := *err
			again, err = false, own.because(ctx.Err())
		}
		if err.Code == ErrOverloaded {
			overload = err
		} else if !again && err.Code == ErrExpired && overload != nil {
			own := *overload // waiting for it used up the time, and it says when to try again
			err = own.because(context.DeadlineExceeded)
		}
		switch {
		case !again && uncertain != nil && !err.Code.MayHaveHappened():
			unknown := fail(ErrUnknownOutcome, "an attempt may have taken effect (%v), and "+
				"retrying ended with %v", uncertain, err).because(ctx.Err())
			unknown.Cause = err.Cause
			return nil, unknown
		case !again:
			return nil, err
		case err.Code.MayHaveHappened():
			uncertain = err
		}
	}
}

// ensureOperation generates an operation id unless the user has chosen one.
func (m *message) ensureOperation(left time.Duration) (slot idSlot, hasSlot bool) {
	if m.headers["op"] != nil {
		return slot, false
	}
	// Nobody can repeat this id after the deadline, so the node may forget it then.
	keep := uint64(1)
	if left > 0 {
		keep += uint64((left - 1).Milliseconds())
	}
	m.setHeader("$keep", keep)
	// The id of a stored tell outlives the call, and other reserved types need no slot.
	if strings.HasPrefix(m.typeName, "$") || keep > maxKeepMs {
		m.setHeader("op", pack(random(), random()))
		return slot, false
	}
	// $keep and $repeat always fit: other headers take less than half of the room.
	slot = idSlots.take()
	m.setHeader("op", slot.id())
	return slot, true
}

func upTo(most time.Duration) time.Duration { return time.Duration(random() % uint64(most+1)) }

// pause returns how long to wait before the next attempt: as usual, or longer on the node's advice.
// Its random part alone never uses up the time that is left.
func (e *Error) pause(ctx context.Context, usual time.Duration) time.Duration {
	spread := e.RetryAfter
	if deadline, bounded := ctx.Deadline(); bounded {
		spread = min(spread, time.Until(deadline)-e.RetryAfter)
	}
	advised := e.RetryAfter
	if spread > 0 {
		advised += upTo(spread / 2)
	}
	if advised > usual {
		return advised
	}
	return usual
}

func (r RetryPolicy) attempt(ctx context.Context, p *peer, m *message, began time.Time) (
	[]byte, *Error) {
	if r.AttemptTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.AttemptTimeout)
		defer cancel()
	}
	if m.repeat {
		query, _ := marshal(map[string]any{"since_ms": millis(time.Since(began)), "type": m.typeName})
		reply, err := p.ask(ctx,
			&message{typeName: "$node", method: "deduplicates", payload: query, repeat: true})
		if err != nil && err.Code != ErrNoSuchMethod {
			return nil, err
		}
		if safe := false; decode(reply, &safe) != nil || !safe {
			return nil, errCannotDeduplicate()
		}
	}
	fresh := *m
	return p.ask(ctx, &fresh)
}

func errCannotDeduplicate() *Error {
	return fail(ErrConfigMismatch,
		"a node lacks the lifecycle feature and could apply the ask twice; upgrade all nodes")
}
