package shardbus

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"
)

// Tells wait for capacity beyond this. A queued ask belongs to a goroutine that is blocked in it.
var queueLimit = amount{4096, 64 << 20}

// peer holds what outlives a session in a client or worker: the send queue and the open calls.
// Its mutex also guards its sessions, schedulers and activations.
type peer struct {
	config Config
	hosted catalog // nil in a client
	slots  int     // as declared in HELLO
	stop   func()  // ends the driver and waits for it

	mu              sync.Mutex
	changed         chan struct{}
	session         *session    // the latest one that was open
	sessions        []*session  // all that have not ended, from their HELLO on
	problem         *Error      // why there is no open one
	rejection       *Error      // the latest answer of a node, for a start that ends within a round
	refused         bool        // by every address, permanently
	mismatch        *Error      // why its defined types are refused, until a node accepts them
	mismatches      chan *Error // has that error once, for RunUntilSignal
	leaving, closed bool
	stopsAt         time.Time // of a worker that is leaving; zero if it has no deadline
	loss            *Error    // the first one during its stop
	lost            stopLosses
	queue           list.List // of *message, waiting for a session or credit
	queuedTells     amount
	asks            map[uint64]*message // sent and unanswered
	correlation     uint64
	tells           ledger

	// The addresses that have failed during the stop. Nil unless a last host is between two nodes.
	lastRound map[*address]bool
}

// await unlocks the mutex until `ready` is true. It returns false if ctx ends first.
func (p *peer) await(ctx context.Context, ready func() bool) bool {
	for !ready() {
		if ctx.Err() != nil {
			return false
		}
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		p.mu.Lock()
	}
	return true
}

func (p *peer) notify() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

func (p *peer) withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, p.config.Timeout)
}

// beginSession returns nil if ctx ends first. A stopping worker waits until it has something to
// send. After a DRAIN it uses the typeless HELLO, so that the next node gives it no entities.
// Neither holds for a last host, since messages may be waiting for it.
func (p *peer) beginSession(ctx context.Context, endpoint string, hellos hellos) *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.await(ctx, func() bool { return !p.leaving || p.seeksBacklog() || p.queue.Len() > 0 })
	if ctx.Err() != nil {
		return nil
	}
	s := newSession(p, endpoint, hellos.usual)
	if p.seeksBacklog() {
		s.hello = hellos.stopping
	} else if p.leaving && p.session.phase != serving {
		s.hello, s.typeless = hellos.typeless, true
	}
	p.sessions = append(p.sessions, s)
	return s
}

func (p *peer) sessionOpened(s *session) {
	if p.leaving { // it has handed its entities back, or lost them
		s.offerNothing(p.stopsAt)
		s.turns.returning = p.session.turns.returning
	}
	p.session, p.problem, p.refused, p.lastRound = s, nil, false, nil
	p.setMismatch(nil)
	p.drain()
}

func (p *peer) sessionEnded(s *session) {
	defer p.notify()
	var others []*session
	for _, other := range p.sessions {
		if other != s {
			others = append(others, other)
		}
	}
	if p.sessions = others; !s.served {
		return
	}
	reason := s.ended.err
	if s.phase == serving {
		p.problem = reason
		p.noteRefusal(reason)
	}
	unknown := fail(ErrUnknownOutcome, "the session ended: %v", reason)
	for correlation, ask := range p.asks {
		if ask.session == s {
			ask.done <- answer{err: unknown}
			delete(p.asks, correlation)
		}
	}
	if s.hasUnconfirmedTells() { // then no later session has sent any
		p.tells.loseUnconfirmed(unknown)
	}
	if p.closed {
		return
	}
	if s.phase != finished {
		p.logf("shardbus: session lost: %v", reason)
	}
	p.drain()
}

func (p *peer) noteRejections(round []ending) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, end := range round {
		if end.err != nil && end.err.Code != ErrUnreachable {
			p.rejection = end.err
		}
	}
}

func (p *peer) cannotConnect(problem *Error, refused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.session != nil && !p.closed && problem.Code != p.problem.Code {
		p.logf("shardbus: still reconnecting: %v", problem)
	}
	if p.problem, p.refused = problem, refused; refused && !p.leaving {
		p.noteRefusal(problem)
	}
	p.notify()
}

// noteRefusal keeps what StartWorker would have returned, had the node known it by then. A worker
// without a defined type only goes on trying, as its program expects.
func (p *peer) noteRefusal(reason *Error) {
	if reason.Code == ErrConfigMismatch && p.hosted.hasDefined() {
		p.setMismatch(reason)
	}
}

func (p *peer) setMismatch(reason *Error) {
	select {
	case <-p.mismatches:
	default:
	}
	if p.mismatch = reason; reason != nil {
		p.mismatches <- reason
	}
}

// submit needs the mutex.
func (p *peer) submit(m *message) {
	if m.done == nil && m.report == nil {
		p.tells.accepted++
		p.queuedTells = p.queuedTells.plus(len(m.payload))
	}
	if p.queue.Len() > 0 || !p.transmit(m) {
		if m.queued = p.queue.PushBack(m); p.leaving {
			p.notify() // see beginSession
		}
	}
}

func (p *peer) drain() {
	for first := p.queue.Front(); first != nil; first = p.queue.Front() {
		m := first.Value.(*message)
		if !p.transmit(m) {
			return
		}
		p.queue.Remove(first)
		m.queued = nil
	}
}

// transmit returns false if the message has to wait.
func (p *peer) transmit(m *message) bool {
	s := p.session
	if m.report != nil {
		m.sender.session.send(m.report)
		return true
	}
	if m.done != nil {
		m.left = time.Until(m.deadline)
	}
	if m.done != nil && (m.left <= 0 || m.ctx.Err() != nil) { // its goroutine is about to abandon it
		return true
	}
	if !s.takesCalls() || p.holdsCalls() || !s.affords(len(m.payload)) {
		return false
	}
	objection := m.objection(s)
	if objection == nil {
		envelope := m.pack(s, p.correlation+1)
		if !s.affords(len(envelope)) {
			return false
		}
		s.spend(envelope)
	}
	switch {
	case m.done == nil:
		p.tells.sent++
		s.lastTell = p.tells.sent
		p.queuedTells.envelopes--
		p.queuedTells.bytes -= uint64(len(m.payload))
		if objection != nil {
			p.tells.lose(1, objection)
		}
	case objection != nil:
		m.done <- answer{err: objection}
	default:
		p.correlation++
		m.correlation, m.session, m.tellsBefore = p.correlation, s, p.tells.sent
		p.asks[m.correlation] = m
	}
	return true
}

// awaitsReplies leaves out watches, which any node can continue.
func (p *peer) awaitsReplies(s *session) bool {
	for _, ask := range p.asks {
		if ask.session == s && ask.typeName != watchType {
			return true
		}
	}
	return false
}

func (p *peer) resolve(correlation uint64, a answer) {
	if ask := p.asks[correlation]; ask != nil {
		delete(p.asks, correlation)
		p.tells.confirm(ask.tellsBefore)
		if a.err != nil {
			a.err = ask.explain(a.err)
		}
		ask.done <- a
	}
}

func (p *peer) answered(a answer) {
	if correlation, ok := a.correlation.(uint64); ok {
		p.resolve(correlation, a)
	} else if a.correlation == nil && a.err != nil {
		if p.tells.lost == p.tells.reported {
			p.logf("shardbus: the node refused a tell: %v", a.err)
		}
		p.tells.lose(1, a.err)
	}
}

// ask makes one attempt with a message that was never sent.
func (p *peer) ask(ctx context.Context, m *message) ([]byte, *Error) {
	w := waiters.Get().(*waiter)
	deadline, bounded := ctx.Deadline()
	if !bounded {
		deadline = epoch.Add(uptime()).Add(p.config.Timeout)
		w.expireAfter(p.config.Timeout)
	}
	m.done, m.ctx, m.deadline = w.done, ctx, deadline
	p.mu.Lock()
	if p.closed {
		m.done <- answer{err: errClosed()}
	} else if ctx.Err() == nil {
		p.submit(m)
	}
	p.mu.Unlock()
	a, answered := w.wait(ctx.Done())
	if silent := bounded || w.timer.Stop(); silent && answered {
		waiters.Put(w)
	}
	if answered {
		return a.payload, a.err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(m.done) > 0 {
		if last := <-m.done; last.err != timedOut {
			return last.payload, last.err
		}
	}
	if a.err == timedOut {
		return nil, p.abandon(m, context.DeadlineExceeded)
	}
	return nil, p.abandon(m, ctx.Err())
}

func (p *peer) abandon(m *message, cause error) *Error {
	delete(p.asks, m.correlation)
	if m.queued != nil {
		p.queue.Remove(m.queued)
		p.drain()
		p.notify()
	}
	switch sent, cancelled := m.correlation != 0, errors.Is(cause, context.Canceled); {
	case sent && cancelled:
		if m.session.welcome.calls {
			m.session.send(pack(kindWithdraw, 0, m.correlation, m.typeName, []byte(m.id)))
		}
		return fail(ErrUnknownOutcome, "the ask was cancelled after it was sent").because(cause)
	case sent:
		return fail(ErrTimeout, "no reply to %s.%s before the deadline", m.typeName, m.method)
	case cancelled:
		return fail(ErrStopped, "the ask was cancelled before it was sent").because(cause)
	case p.refused:
		return fail(p.problem.Code, "%s", p.problem.Text).because(cause)
	case p.problem != nil:
		return fail(ErrExpired, "not sent before the deadline: %v", p.problem)
	}
	return fail(ErrExpired, "not sent before the deadline")
}

// tell uses ctx only to wait for capacity.
func (p *peer) tell(ctx context.Context, m *message) *Error {
	p.mu.Lock()
	defer p.mu.Unlock()
	ready := func() bool {
		return p.closed || p.queuedTells.plus(len(m.payload)).within(queueLimit) &&
			(p.session.turns == nil || !p.session.turns.pauses(m))
	}
	if !ready() {
		ctx, cancel := p.withDeadline(ctx)
		defer cancel()
		if !p.await(ctx, ready) {
			return fail(ErrOverloaded, "no capacity for a tell to %s %q; send more slowly",
				m.typeName, m.id).because(ctx.Err())
		}
	}
	if p.closed {
		return errClosed()
	}
	if err := m.fits(p.session.welcome); err != nil {
		return err
	}
	p.submit(m)
	return nil
}

func (p *peer) flush(ctx context.Context) error {
	ctx, cancel := p.withDeadline(ctx)
	defer cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	tells := &p.tells
	last, known := tells.accepted, tells.reported
	settled := p.await(ctx, func() bool { return tells.settled >= last })
	lost := tells.lost - known
	tells.reported = tells.lost
	if !settled {
		return &UndeliveredError{lost + last - tells.settled,
			fail(ErrTimeout, "the node has not confirmed them yet").because(ctx.Err())}
	}
	if lost > 0 {
		return &UndeliveredError{lost, tells.reason}
	}
	return nil
}

// close takes the result of the final flush.
func (p *peer) close(err error) error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.stop()
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.queue.Len() > 0 {
		m := p.queue.Remove(p.queue.Front()).(*message)
		if m.queued = nil; m.done != nil {
			m.done <- answer{err: errClosed()}
		}
	}
	tells := &p.tells
	tells.sent = tells.accepted
	tells.loseUnconfirmed(errClosed())
	if lost := tells.lost - tells.reported; err == nil && lost > 0 { // told during the flush
		err = &UndeliveredError{lost, tells.reason}
	}
	tells.reported = tells.lost
	p.notify()
	return err
}

func errClosed() *Error { return fail(ErrStopped, "the client or worker is closed") }

func (p *peer) isClosed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.closed
}
