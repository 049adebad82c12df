package shardbus

import (
	"context"
	"fmt"
	"sort"
	"sync/atomic"
	"time"
)

// The node may send one window ahead while unfinished invokes stay within the backlog. It has one
// queue per worker, so reading past a busy entity's messages is the only way to reach the others.
var (
	workerWindow  = amount{1024, 4 << 20}
	workerBacklog = amount{32768, 32 << 20}
)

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
	kept    atomic.Bool // the node has been asked not to drop it

	queue                           fifo[*turn]
	running                         int
	shared                          bool // only reads are running, and the object exists
	interrupted, discarded, dormant bool
	ready, stalled                  bool     // it is in that list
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
	stalled     []*activation // waiting for the lease
	executor    executor
	slots       slots
	sampled     time.Duration // when the busy goroutines were last counted
	overflowing map[target]bool
	askSlots    []chan struct{}
	parts       parts
	returning   bool // the worker is stopping, and returns what it has not started

	received, finished, granted amount
}

func newScheduler(s *session) *scheduler {
	turns := &scheduler{session: s, activations: map[uint64]*activation{}, granted: workerWindow,
		askSlots: newAskSlots(s.welcome), unreported: map[uint64]*turn{},
		parts: parts{session: s, incoming: map[uint64][]byte{}}}
	turns.executor.turns, turns.slots = turns, slots{session: s, size: s.peer.slots}
	return turns
}

func (s *scheduler) take(e envelope) {
	switch body := e.body.(type) {
	case answer:
		s.countAnswer(e.size)
	case request:
		s.enqueue(&body, e.size)
	case cancellation:
		if n := body.activation; body.discard && s.activations[n] == nil {
			s.session.revoked.add(n)
		}
		s.interrupt(body)
	case dropped:
		s.drop(body)
	case abort:
		if t := s.unreported[body.turn]; t != nil && !(body.recall && t.started) {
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
	case stopLosses:
		if !s.session.lastHost { // or else the next session decides what is lost
			s.noteLosses(body)
		}
	}
}

func (s *scheduler) noteLosses(lost stopLosses) {
	for name, k := range s.session.peer.hosted {
		if k.stateless { // the node cannot tell its empty struct from a state
			delete(lost.states, name)
		}
	}
	if text := lost.describe(); text != "" {
		s.session.peer.lost = lost
		s.session.peer.logf("shardbus: %s", text)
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

func (s *scheduler) countAnswer(size int) {
	s.received, s.finished = s.received.plus(size), s.finished.plus(size)
}

func (s *scheduler) grant() {
	window, backlog := workerWindow, workerBacklog
	next := amount{
		min(s.received.envelopes+window.envelopes, s.finished.envelopes+backlog.envelopes),
		min(s.received.bytes+window.bytes, s.finished.bytes+backlog.bytes)}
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

func (s *scheduler) enqueue(r *request, size int) {
	if r.kind == kindInvoke {
		s.received = s.received.plus(size)
	} else {
		r.state = s.parts.complete(r.turn, r.state)
	}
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
	t := &turn{request: *r, peer: p, owner: a, size: size, received: s.session.heard,
		pace: &a.kind.otherPace}
	t.calls = append(t.oneCall[:0], r.calls...)
	t.ctx, t.cancel = a.ctx, func() {}
	if len(r.calls) > 0 {
		handler := a.kind.handlers[r.calls[0].method]
		if handler.pace != nil {
			t.pace = handler.pace
		}
		if t.readOnly = handler.readOnly; handler.cancellable {
			t.ctx, t.cancel = context.WithCancel(a.ctx)
		}
	}
	s.unreported[r.turn] = t
	a.queue.push(t)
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
	if p := s.session.peer; p.loss == nil && p.leaving {
		p.loss = fail(ErrUnknownOutcome, "%v was not handed over: %s", &a.object, reason)
	}
}

func (s *scheduler) forget(a *activation) {
	a.cancel()
	delete(s.activations, a.number)
}

func (s *scheduler) discardAll() {
	for _, a := range s.activations {
		if a.running > 0 || !s.session.handedOff() {
			s.discard(a, "the session ended")
		} else if !a.dormant {
			a.discarded = true
		}
		a.queue = fifo[*turn]{}
		s.forget(a)
	}
	s.overflowing, s.stalled = nil, nil
	s.executor.stop()
}

func (s *scheduler) returnUnstarted() {
	s.returning = true
	for _, a := range s.activations {
		s.advance(a)
	}
	s.executor.dispatch()
}

// returnCalls gives back the queued calls, unless a handler waits for one of them. It does not wait
// for a running handler, with which they might be abandoned.
func (s *scheduler) returnCalls(a *activation) {
	for _, t := range a.queue.items() {
		if t.chained() {
			return
		}
	}
	s.skip(a, func(t *turn) bool { return t.kind != kindInvoke })
}

func (s *scheduler) resume() {
	for _, a := range s.stalled {
		a.stalled = false
		s.advance(a)
	}
	s.stalled = nil
}

// inspect keeps reports, ready turns and the node from waiting for a handler that has turned out
// slow. It locks the mutex itself, and returns the uptime at which to call it again, or 0.
func (s *scheduler) inspect() time.Duration {
	mu, pool, x := &s.session.peer.mu, &s.slots, &s.executor
	mu.Lock()
	defer mu.Unlock()
	now, idle := uptime(), pool.running+x.ready.len() == 0
	if !idle && now < pool.due {
		return pool.due
	}
	if pool.suspects(now) || idle && now-s.sampled >= tickInterval {
		mu.Unlock()
		busy := busyGoroutines()
		mu.Lock()
		pool.review(busy-min(busy, x.starting), now)
		s.sampled = now
	}
	s.session.flush()
	pool.plan(uptime())
	x.summon(1)
	x.dispatch()
	return pool.due
}

// gathers is true if other goroutines may be about to add to the frame. It locks the mutex itself.
func (s *scheduler) gathers() bool {
	p := s.session.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	return s.session.flushing && (s.slots.running > len(s.slots.holders) || len(p.asks) > 0 ||
		p.tells.settled < p.tells.sent)
}

// waits releases the slot of a turn that is known to wait.
func (s *scheduler) waits(t *turn) {
	s.slots.release(t)
	s.executor.dispatch()
}

// advance makes an activation ready if its next turn may run.
func (s *scheduler) advance(a *activation) {
	if a.interrupted {
		s.skip(a, func(t *turn) bool { // a running handler may be waiting for a chained call
			return !a.discarded && (t.kind == kindDeactivate || t.concurrent && t.chained())
		})
	} else if s.returning {
		s.returnCalls(a)
	}
	if a.next() != nil {
		s.executor.add(a)
	}
}

// next returns the first queued turn if it need not wait for those that are running.
func (a *activation) next() *turn {
	if a.queue.len() > 0 {
		if t := a.queue.items()[0]; a.running == 0 || a.shared && t.readOnly && t.concurrent {
			return t
		}
	}
	return nil
}

// begin takes the next turn from the queue if it may run now.
func (s *scheduler) begin(a *activation, now time.Duration) *turn {
	t := a.next()
	if t == nil {
		return nil
	}
	if !t.handsOver() && !s.session.leased(now) {
		if !a.stalled {
			s.stalled, a.stalled = append(s.stalled, a), true
		}
		return nil
	}
	a.queue.pop()
	a.shared, t.started = a.running > 0, true
	if a.running++; a.next() != nil {
		s.executor.add(a)
	}
	return t
}

func (s *scheduler) skip(a *activation, stays func(*turn) bool) {
	var kept fifo[*turn]
	for _, t := range a.queue.items() {
		if stays(t) {
			kept.push(t)
		} else {
			t.outcome = outcomeSkipped
			s.report(t)
			s.session.flush()
		}
	}
	a.queue = kept
}

// finish buffers a turn's output, and makes the next turn ready.
func (s *scheduler) finish(t *turn) {
	a, durable := t.owner, t.owner.kind.durable()
	a.running--
	s.slots.vacate(t)
	s.session.makeRoom(len(t.data))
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
		s.answer(t)
	}
	if !a.discarded && (t.outcome == outcomeDone || !durable && t.outcome == outcomeFailed) {
		for _, envelope := range t.effects {
			s.session.send(envelope)
		}
		a.interrupted = a.interrupted || t.passivates || t.changes.erase
	}
	if t.openAsks.Load() > 0 {
		s.keep(a)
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
	t.state, t.data, t.answers, t.changes = nil, nil, nil, changes{} // a Ref may keep the turn
	t.packed, t.owed, t.oneAnswer[0] = nil, nil, answer{}
	s.advance(a)
}

// answer overdraws the credit if necessary. The node holds the answers of a durable turn until its
// report, and may be withholding credit until a mailbox drains.
func (s *scheduler) answer(t *turn) {
	out := s.session
	for i, a := range t.answers {
		if to := t.calls[i].correlation; to != nil || a.err != nil {
			out.scratch = a.pack(out.scratch[:0], to)
			out.spent = out.spent.plus(len(out.scratch))
			out.buffer(out.scratch)
		}
	}
}

func (s *scheduler) complete(t *turn, data []byte) {
	// Behind its tells, or those of its next host could overtake them.
	if t.handsOver() && !t.peer.holdsOnlyOthers(t.owner) {
		var alone reports
		alone.end(t, data)
		t.peer.submit(&message{report: alone.take(), sender: t.owner})
		return
	}
	s.session.makeRoom(len(data))
	s.session.reports.end(t, data)
}

func (s *scheduler) report(t *turn) {
	delete(s.unreported, t.turn)
	t.cancel()
	if t.awaited != nil { // whoever waits needs the mutex to send
		close(t.awaited)
	}
	if t.outcome == outcomeDone && t.stateLimit > 0 && !t.owner.kind.durable() &&
		len(t.data) > inlineStateBytes {
		s.parts.sendState(t.turn, t.data, func() { s.complete(t, []byte{}); s.session.flush() })
	} else {
		s.complete(t, s.parts.sendExcess(t.turn, t.data))
	}
	if t.kind == kindInvoke {
		s.finished = s.finished.plus(t.size)
		s.grant()
	}
}
