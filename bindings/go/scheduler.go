package shardbus

import (
	"context"
	"fmt"
	"runtime"
	"sort"
	"time"
)

// The node may send one window ahead while unfinished invokes stay within the backlog. It has one
// queue per worker, so reading past a busy entity's messages is the only way to reach the others.
var (
	workerWindow  = amount{256, 4 << 20}
	workerBacklog = amount{32768, 32 << 20}
)

const maxStarting = 8

// Outcomes of turns.
const (
	outcomeDone = iota
	outcomeFailed
	outcomeSkipped
	outcomeInactive
	outcomeExpired
	outcomeRefused
)

// Modes of ACTIVATE.
const (
	modeLoadOnly = 1
	modeResume   = 2
)

// activation is one object of an entity, with its unreported turns.
type activation struct {
	object  // belongs to the running turns; the peer's mutex guards the rest
	custody // of a durable object, with a mutex of its own

	number  uint64
	session *session
	ctx     context.Context
	cancel  context.CancelFunc

	queue                           []*turn
	running                         int
	shared                          bool // only reads are running, and the object exists
	interrupted, discarded, dormant bool
	stalled                         bool
	rolledBack                      bool     // a durable turn has failed
	owed                            *changes // made outside a turn, and not yet reported
}

func (a *activation) staleError() *Error {
	return fail(ErrStaleOwner, "this activation of %v was discarded; stop its work", &a.object)
}

// scheduler decides when the turns of one session run, and reports them. Its methods need the
// peer's mutex.
type scheduler struct {
	session     *session
	activations map[uint64]*activation
	unreported  map[uint64]*turn
	stalled     []*activation // waiting for the lease, or for others to start
	starting    int
	overflowing map[target]bool
	askSlots    []chan struct{}
	parts       parts
	returning   bool   // the worker is stopping, and returns what it has not started
	loss        *Error // the first one during a graceful stop

	received, finished, granted amount
}

func newScheduler(s *session) *scheduler {
	return &scheduler{session: s, activations: map[uint64]*activation{}, granted: workerWindow,
		askSlots: newAskSlots(s.welcome), unreported: map[uint64]*turn{},
		parts: parts{session: s, incoming: map[uint64][]byte{}}}
}

func (s *scheduler) take(e envelope) {
	if e.kind == kindInvoke || e.kind == kindReply || e.kind == kindError {
		s.received = s.received.plus(e.size)
		defer s.grant()
	}
	switch body := e.body.(type) {
	case answer:
		s.finished = s.finished.plus(e.size)
	case request:
		s.enqueue(body, e.size)
	case cancellation:
		s.interrupt(body)
	case abort:
		if t := s.unreported[body.turn]; t != nil {
			t.aborted.Store(true)
			t.cancel()
		}
	case testClock:
		s.session.setClock(body)
	case part:
		s.parts.receive(body)
	case uint64:
		s.parts.acknowledged(body)
	case map[target]bool:
		s.overflowing = body
	case lostStates:
		s.noteLostStates(body)
	}
}

func (s *scheduler) noteLostStates(lost lostStates) {
	for name, k := range s.session.peer.hosted {
		if k.stateless { // the node cannot tell its empty struct from a state
			delete(lost, name)
		}
	}
	if len(lost) > 0 {
		s.session.peer.lost = lost
		s.session.peer.logf("shardbus: %s", lost.describe())
	}
}

// unfinished names the handlers and hooks that have not returned.
func (s *scheduler) unfinished() (names []string) {
	for _, t := range s.unreported {
		what := "a hook"
		if len(t.calls) > 0 {
			what = t.calls[0].method
		}
		if t.started {
			names = append(names, fmt.Sprintf("%s of %v", what, t.owner))
		}
	}
	sort.Strings(names)
	return names
}

func (s *scheduler) grant() {
	window, backlog := workerWindow, workerBacklog
	next := amount{
		least(s.received.envelopes+window.envelopes, s.finished.envelopes+backlog.envelopes),
		least(s.received.bytes+window.bytes, s.finished.bytes+backlog.bytes)}
	if next.envelopes >= s.granted.envelopes+window.envelopes/4 ||
		next.bytes >= s.granted.bytes+window.bytes/4 {
		s.granted = next
		s.session.send(control(kindCredit, next.envelopes, next.bytes))
	}
}

// pauses is true if a tell has to wait for its receiver's mailbox. A handoff never waits for that.
func (s *scheduler) pauses(m *message) bool {
	if s.session.peer.leaving || m.sender != nil && m.sender.interrupted {
		return false
	}
	return s.overflowing[target{m.typeName, m.id, false}] ||
		s.overflowing[target{m.typeName, "", true}]
}

func (s *scheduler) enqueue(r request, size int) {
	r.state = s.parts.complete(r.turn, r.state)
	a, p := s.activations[r.activation], s.session.peer
	if a == nil {
		if p.hosted[r.typeName] == nil {
			s.session.lose("the node sent a turn of the unknown type " + r.typeName)
			return
		}
		a = &activation{object: object{kind: p.hosted[r.typeName], id: r.id},
			number: r.activation, session: s.session}
		a.ctx, a.cancel = context.WithCancel(context.Background())
		s.activations[r.activation] = a
	}
	if r.mode == modeResume {
		a.dormant, a.interrupted = false, false
	}
	t := &turn{request: r, peer: p, owner: a, size: size, received: time.Now()}
	t.ctx, t.cancel = a.ctx, func() {}
	if len(r.calls) > 0 {
		handler := a.kind.handlers[r.calls[0].method]
		if t.readOnly = handler.readOnly; handler.cancellable {
			t.ctx, t.cancel = context.WithCancel(a.ctx)
		}
	}
	s.unreported[r.turn] = t
	a.queue = append(a.queue, t)
	s.advance(a)
}

func (s *scheduler) interrupt(c cancellation) {
	a := s.activations[c.activation]
	if a == nil {
		return
	}
	if c.discard {
		if !a.dormant {
			s.discard(a, "the node discarded it; see the node's log")
		}
		s.forget(a)
	}
	a.interrupted = true
	s.advance(a)
}

func (s *scheduler) discard(a *activation, reason string) {
	a.discarded = true
	if a.running > 0 || !a.kind.durable() {
		s.noteLoss(a, reason)
	}
}

func (s *scheduler) noteLoss(a *activation, reason string) {
	if s.loss == nil && s.session.peer.leaving {
		s.loss = fail(ErrUnknownOutcome, "%v was not handed over: %s", &a.object, reason)
	}
}

func (s *scheduler) forget(a *activation) {
	a.cancel()
	delete(s.activations, a.number)
}

func (s *scheduler) discardAll() {
	for _, a := range s.activations {
		if !a.dormant || s.session.goodbyeAt.IsZero() {
			s.discard(a, "the session ended")
		}
		a.queue = nil
		s.forget(a)
	}
	s.overflowing, s.stalled = nil, nil
}

func (s *scheduler) returnUnstarted() {
	s.returning = true
	for _, a := range s.activations {
		s.advance(a)
	}
}

// returnCalls gives back the queued calls, unless a handler waits for one of them. It does not wait
// for a running handler, with which they might be abandoned.
func (s *scheduler) returnCalls(a *activation) {
	for _, t := range a.queue {
		if t.chained() {
			return
		}
	}
	s.skip(a, func(t *turn) bool { return t.kind != kindInvoke })
}

func (s *scheduler) resume() {
	for left := len(s.stalled); left > 0 && s.starting < maxStarting; left-- {
		a := s.stalled[0]
		s.stalled[0], s.stalled, a.stalled = nil, s.stalled[1:], false
		s.advance(a)
	}
}

// start yields first, so that few turns start for each round of Go's run queue. Thousands of
// handlers that compute would otherwise delay the driver's PINGs until the session is lost.
func (s *scheduler) start(t *turn) {
	runtime.Gosched()
	t.peer.mu.Lock()
	s.starting--
	s.resume()
	t.peer.mu.Unlock()
	if t.owner.kind.durable() {
		growStack(0)
	}
	t.run()
}

// growStack gives a new goroutine the stack that packing a state needs. Growing it in steps, with
// many frames to move each time, costs more than packing a small state.
//
//go:noinline
func growStack(index int) byte {
	var frame [5 << 10]byte
	return frame[index]
}

// advance starts the turns that may run now.
func (s *scheduler) advance(a *activation) {
	if a.interrupted {
		s.skip(a, func(t *turn) bool { // a running handler may be waiting for a chained call
			return !a.discarded && (t.kind == kindDeactivate || t.concurrent && t.chained())
		})
	} else if s.returning {
		s.returnCalls(a)
	}
	for len(a.queue) > 0 {
		t := a.queue[0]
		if a.running > 0 && !(a.shared && t.readOnly && t.concurrent) {
			return
		}
		if s.starting >= maxStarting || !t.handsOver() && !s.session.leased() {
			if !a.stalled {
				s.stalled, a.stalled = append(s.stalled, a), true
			}
			return
		}
		if a.queue[0] = nil; len(a.queue) == 1 {
			a.queue = a.queue[:0] // keeps the room for its next turn
		} else {
			a.queue = a.queue[1:]
		}
		a.shared = a.running > 0
		a.running++
		t.started = true
		s.starting++
		goroutines.start(func() { s.start(t) })
	}
}

func (s *scheduler) skip(a *activation, stays func(*turn) bool) {
	var kept []*turn
	for _, t := range a.queue {
		if stays(t) {
			kept = append(kept, t)
		} else {
			t.outcome = outcomeSkipped
			s.report(t)
		}
	}
	a.queue = kept
}

// finish sends a turn's output, and starts the next turn.
func (s *scheduler) finish(t *turn) {
	a, durable := t.owner, t.owner.kind.durable()
	a.running--
	if a.owed != nil && (t.outcome == outcomeDone || t.outcome == outcomeFailed && t.readOnly) {
		t.carry(a.owed)
		a.owed = nil
	}
	if t.outcome == outcomeSkipped { // custody has condemned it; the node delivers the calls again
		s.session.send(control(kindEffect, a.number, effectPassivate, []byte("$rollback"), 0, 0, "",
			[]byte{}))
		a.interrupted, a.rolledBack = true, true
	}
	if !a.discarded {
		// Answers overdraw the credit if necessary. The node holds those of a durable turn until
		// its report, and may be withholding credit until a mailbox drains.
		for _, envelope := range t.answers {
			s.session.spend(envelope)
		}
	}
	if !a.discarded && (t.outcome == outcomeDone || !durable && t.outcome == outcomeFailed) {
		for _, envelope := range t.effects {
			s.session.send(envelope)
		}
		a.interrupted = a.interrupted || t.passivates || t.changes.erase
	}
	s.report(t)
	failed := t.outcome == outcomeFailed || t.outcome == outcomeRefused
	switch {
	case t.kind == kindDeactivate:
		if failed && t.handsOver() {
			s.noteLoss(a, string(t.data))
		}
		if a.dormant = t.keep && !durable && t.data != nil; !a.dormant {
			s.forget(a)
		}
	case t.mode == modeLoadOnly:
		a.dormant = t.outcome == outcomeDone
	case t.mode == modeResume:
		a.dormant = t.outcome != outcomeDone
	case failed && durable && !t.readOnly:
		a.interrupted, a.rolledBack = true, true
	case failed && a.kind.restarts:
		a.interrupted = true
	}
	s.advance(a)
}

func (s *scheduler) report(t *turn) {
	delete(s.unreported, t.turn)
	t.cancel()
	if t.awaited != nil { // whoever waits needs the mutex to send
		close(t.awaited)
	}
	send := func(data []byte) {
		envelope := packReport(t.turn, t.outcome, data)
		if t.handsOver() { // behind its tells, or those of its next host could overtake them
			t.peer.submit(&message{report: envelope, sender: t.owner})
		} else {
			s.session.send(envelope)
		}
	}
	if t.outcome == outcomeDone && t.stateLimit > 0 && !t.owner.kind.durable() &&
		len(t.data) > inlineStateBytes {
		s.parts.sendState(t.turn, t.data, func() { send([]byte{}) })
	} else {
		send(s.parts.sendExcess(t.turn, t.data))
	}
	if t.kind == kindInvoke {
		s.finished = s.finished.plus(t.size)
		s.grant()
	}
}
