package shardbus

import (
	"context"
	"runtime"
	"sync"
	"time"

	zmq "github.com/pebbe/zmq4"
)

const (
	helloInterval  = time.Second
	helloPatience  = 3 * time.Second
	reconnectPause = 100 * time.Millisecond
	rejectedPause  = 5 * time.Second
	tickInterval   = 50 * time.Millisecond
	framesPerPass  = 64
	gatherTime     = 500 * time.Microsecond
)

// driver tries a peer's addresses in turn. Each socket belongs to a goroutine that moves frames
// between it and its session, so a closing session goes on while the next one starts.
type driver struct {
	peer      *peer
	zmq       *zmq.Context
	addresses []*address
	keys      keyring
	hellos    hellos
	pumps     sync.WaitGroup
	moving    bool // the latest session was drained, so calls are waiting for the next
}

type hellos struct{ usual, stopping, typeless []byte }

// ending says how a connection, or the attempt to make one, has ended.
type ending struct {
	refusal
	breakage breakage
	served   bool // there was a session
	draining bool // it goes on, but takes no more calls
}

func (e ending) permanent() bool { return !e.served && !e.err.Code.Retryable() }

// run returns when ctx ends.
func (d *driver) run(ctx context.Context, next int) {
	defer d.zmq.Term()
	defer d.pumps.Wait()
	for backoff := reconnectPause; ctx.Err() == nil; {
		var round []ending
		d.addresses, next = append(d.addresses[next:], d.addresses[:next]...), 0
		for next < len(d.addresses) {
			if d.moving { // the drained address stays last
				preferAnswering(ctx, d.addresses[next:len(d.addresses)-1], addressAnswers)
			}
			address, counts := d.addresses[next], d.peer.triesAsLastHost()
			round = append(round, d.tryAddress(ctx, address)...)
			next++
			if last := round[len(round)-1]; last.served {
				round, backoff, d.moving = []ending{last}, reconnectPause, last.draining
				break
			}
			d.peer.noteRejections(round)
			if counts {
				d.peer.failedAsLastHost(address, len(d.addresses))
			}
		}
		pause := d.afterRound(round, backoff)
		backoff = min(2*backoff, 5*reconnectPause)
		d.peer.pauseDialing(ctx, pause)
	}
}

// afterRound tells the peer why it has no session, and returns the pause before the next round.
func (d *driver) afterRound(round []ending, backoff time.Duration) time.Duration {
	pause, allPermanent := rejectedPause, true
	var problem *Error
	for _, end := range round {
		if end.draining {
			return 0
		}
		if end.served {
			return backoff
		}
		if problem == nil || problem.Code == ErrUnreachable || end.permanent() {
			problem = end.err
		}
		allPermanent = allPermanent && end.permanent()
		// The advice of a leaving node says nothing about its successor at that address.
		if end.retryAfter > 0 && !(d.moving && end.err.Code == ErrNotReady) {
			pause = min(pause, end.retryAfter)
		} else if !end.permanent() {
			pause = min(pause, backoff)
		}
	}
	d.peer.cannotConnect(problem, allPermanent)
	return pause
}

func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// tryAddress returns at least one ending, and stops at the first record that gave a session.
func (d *driver) tryAddress(ctx context.Context, a *address) (ends []ending) {
	found := a.resolve(ctx)
	for i := range found.endpoints {
		if d.moving {
			preferAnswering(ctx, found.endpoints[i:], endpointAnswers)
		}
		if ends = append(ends, d.tryKeys(ctx, found.endpoints[i])); ends[len(ends)-1].served {
			break
		}
	}
	if len(ends) == 0 {
		return []ending{{refusal: refusal{err: fail(ErrUnreachable, "%v", found.err)}}}
	}
	return ends
}

// tryKeys tries each server key twice. A wrong one looks like a paused node or a lost connection,
// so the second pass counts only if the node answers a probe before and after it.
func (d *driver) tryKeys(ctx context.Context, endpoint string) (end ending) {
	var mechanism string
	for pass := 0; pass < 2; pass++ {
		for _, server := range d.keys.servers {
			if end = d.connect(ctx, endpoint, server); end.breakage == keyRefused {
				return authenticationFailed(endpoint, "it does not admit the client key "+
					d.keys.own.public+"; add that to the access file and reload")
			} else if end.breakage != handshakeFailed {
				return end
			}
		}
		d.keys.reload()
		if mechanism = mechanismOf(ctx, endpoint); mechanism == "" {
			return end
		}
	}
	switch keyed := d.keys.path != ""; {
	case mechanism == "CURVE" && keyed:
		return authenticationFailed(endpoint, "wrong server key; set ServerKey to the node's key")
	case mechanism == "CURVE":
		return authenticationFailed(endpoint, "it requires a key; set ClientKey and ServerKey")
	case mechanism == "NULL" && keyed:
		return authenticationFailed(endpoint, "it has no key; unset ClientKey and ServerKey")
	}
	return end
}

func authenticationFailed(endpoint, reason string) ending {
	err := fail(ErrNotAuthorised, "authentication failed: node %s: %s", endpoint, reason)
	return ending{refusal: refusal{err, time.Second}}
}

// connect makes one connection, and waits until it ends or the node drains it.
func (d *driver) connect(ctx context.Context, endpoint, serverKey string) ending {
	session := d.peer.beginSession(ctx, endpoint, d.hellos)
	if session == nil {
		return ending{refusal: refusal{err: fail(ErrStopped, "closed")}}
	}
	ended := make(chan ending, 1)
	d.pumps.Add(1)
	go func() {
		defer d.pumps.Done()
		ended <- d.serve(ctx, session, serverKey)
	}()
	select {
	case end := <-ended:
		return end
	case <-session.draining:
		return ending{served: true, draining: true}
	}
}

func (d *driver) serve(ctx context.Context, session *session, serverKey string) ending {
	socket, err := dial(d.zmq, session.endpoint, d.keys.own, serverKey)
	if err != nil {
		session.finish(notAccepted)
		return ending{refusal: refusal{err: fail(ErrUnreachable, "%s: %v", session.endpoint, err)}}
	}
	breakage := d.pump(ctx, socket, session)
	linger := time.Duration(0)
	if frames := session.finish(breakage); len(frames) > 0 {
		for _, frame := range frames {
			socket.send(frame)
		}
		linger = time.Second
	}
	socket.close(linger)
	return ending{session.ended, breakage, session.served, session.phase != serving}
}

// gather yields while other goroutines keep sending, so that they share a frame, and their writes
// a commit. It never waits for a goroutine that is not ready to run.
func gather(session *session) {
	for began := time.Now(); time.Since(began) < gatherTime; {
		before := session.flushes.Load()
		if runtime.Gosched(); session.flushes.Load() == before {
			return
		}
	}
}

// alarm is a timer that is cheap to set to the same time again. It may also fire early.
type alarm struct {
	timer *time.Timer
	at    time.Duration // an uptime, or 0
}

func (a *alarm) set(at time.Duration) {
	if at == a.at {
		return
	}
	if a.at = at; at == 0 {
		a.timer.Stop()
	} else {
		a.timer.Reset(at - uptime())
	}
}

// pump returns when the session or the connection has ended.
func (d *driver) pump(ctx context.Context, socket *socket, session *session) breakage {
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	inspection := alarm{timer: time.NewTimer(tickInterval)}
	defer inspection.timer.Stop()
	var sent [][]byte
	for broken := socket.status(); ; {
		frames, alive := session.step(time.Now(), sent)
		if sent = frames; !alive {
			return intact
		}
		for _, frame := range frames {
			socket.send(frame)
		}
		received := 0
		for ; received < framesPerPass; received++ {
			frame, ok := socket.receive()
			if !ok {
				break
			}
			session.receive(frame)
		}
		if session.turns != nil {
			inspection.set(session.turns.inspect())
		}
		if received == framesPerPass {
			continue
		}
		if broken != intact { // only now: its last frames may explain why
			return broken
		}
		select {
		case <-ctx.Done():
			return intact
		case <-socket.changed:
			broken = socket.status()
		case <-session.wake:
			if session.turns == nil || session.turns.gathers() {
				gather(session)
			}
		case <-inspection.timer.C:
			inspection.at = 0
		case <-socket.readable:
		case <-ticker.C:
		}
	}
}
