package shardbus

import (
	"context"
	"fmt"
	"os"
	signals "os/signal"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Worker runs entities for one node at a time. If it loses that node, it drops them and connects
// to the next. Stop it to hand its entities back.
type Worker struct {
	peer    *peer
	stopped chan struct{} // closed when the first Stop returns
	once    sync.Once
	result  error // of that Stop
}

// StartWorker waits until a node has accepted the types. Errors and ctx are as for Connect.
// ErrConfigMismatch names what keeps a type from being deployed. A node that has just started may
// find that out only afterwards; it is then logged, and returned by RunUntilSignal and Stop.
func StartWorker(ctx context.Context, config Config, types ...Hosted) (*Worker, error) {
	if len(types) == 0 {
		return nil, fail(ErrInvalidArgument, "a worker needs at least one type")
	}
	if config.MaxPause < 0 || config.MaxPause > day {
		return nil, fail(ErrInvalidArgument, "MaxPause is %v; use 0 to 24h", config.MaxPause)
	}
	hosted, err := newCatalog(config, types)
	if err != nil {
		return nil, err
	}
	p, err := start(ctx, config, hosted)
	if err != nil {
		return nil, err
	}
	return &Worker{peer: p, stopped: make(chan struct{})}, nil
}

// Entity is like Client.Entity, over the worker's connection.
func (w *Worker) Entity(typeName, id string) Ref {
	return Ref{peer: w.peer, typeName: typeName, id: id}
}

// Flush is like Client.Flush.
func (w *Worker) Flush(ctx context.Context) error { return w.peer.flush(ctx) }

// Stop hands all entities back to the node, flushes and disconnects. It starts the messages that it
// has received for up to half of its time, and returns the others to the node. It waits for the
// handoff until ctx ends, without Config.Timeout. An error means that a handler was abandoned, or
// that a state or tell was lost.
// State that is not durable needs another host of its type to go to; see LostStates.
func (w *Worker) Stop(ctx context.Context) error {
	lost := w.handOff(ctx)
	err := w.peer.flush(ctx)
	if lost == nil { // the flush may have needed another node
		lost = w.handOff(ctx)
	}
	if err == nil { // and goroutines may have told more meanwhile
		err = w.peer.flush(ctx)
	}
	if err = w.peer.close(err); lost != nil {
		err = lost
	} else if refusal := w.mismatch(); err == nil && refusal != nil {
		err = refusal
	}
	w.once.Do(func() { w.result = err; close(w.stopped) })
	return err
}

func (w *Worker) mismatch() *Error {
	w.peer.mu.Lock()
	defer w.peer.mu.Unlock()
	return w.peer.mismatch
}

// LostStates says, after Stop, how many in-memory states were lost with their last host, by type.
// That is logged, but is not an error of Stop.
func (w *Worker) LostStates() map[string]int {
	w.peer.mu.Lock()
	defer w.peer.mu.Unlock()
	counts := map[string]int{}
	for name, count := range w.peer.lost.states {
		counts[name] = count
	}
	return counts
}

// RunUntilSignal waits for SIGTERM, SIGINT or the end of ctx, and then stops the worker within the
// timeout. It also returns after another goroutine's Stop. The error is that of Stop, or else
// ErrUnknownOutcome if states or tells were lost; pass it to log.Fatal for an exit code of 1.
// A second signal has its usual effect. If the nodes refuse a worker that has a type from Define,
// it stops at once and returns their ErrConfigMismatch.
func (w *Worker) RunUntilSignal(ctx context.Context, timeout time.Duration) error {
	if timeout <= 0 {
		return fail(ErrInvalidArgument, "the timeout is %v; allow time for the handoff", timeout)
	}
	signalled := make(chan os.Signal, 1)
	signals.Notify(signalled, syscall.SIGTERM, os.Interrupt)
	var refusal *Error
	select {
	case refusal = <-w.peer.mismatches:
	case <-signalled:
	case <-ctx.Done():
	case <-w.stopped:
	}
	signals.Stop(signalled)
	stopping, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_ = w.Stop(stopping) // only the first one knows what happened
	if refusal != nil {
		return refusal
	}
	w.peer.mu.Lock()
	defer w.peer.mu.Unlock()
	if text := w.peer.lost.describe(); w.result == nil && text != "" {
		return fail(ErrUnknownOutcome, "%s", text)
	}
	return w.result
}

// describe returns "" if nothing was lost.
func (lost stopLosses) describe() string {
	var counts, texts []string
	for _, name := range sortedNames(lost.states) {
		counts = append(counts, fmt.Sprintf("%d of %s", lost.states[name], name))
	}
	if len(counts) > 0 {
		texts = append(texts, "in-memory states were lost with their last host: "+
			strings.Join(counts, ", ")+"; start another worker first, or set Persistence")
	}
	if lost.tells > 0 {
		texts = append(texts, fmt.Sprintf(
			"the worker left %d tells unhandled as their last host; "+
				"stop their senders first, or allow more time", lost.tells))
	}
	return strings.Join(texts, "; ")
}

func (s *session) offerNothing(deadline time.Time) {
	switch left := millis(time.Until(deadline)); {
	case deadline.IsZero(): // the node then ends a stuck handler
		s.send(control(kindOffer, []any{}, true))
	case s.welcome.close && left > 0:
		s.send(control(kindOffer, []any{}, left))
	default:
		s.send(control(kindOffer, []any{}))
	}
}

func (w *Worker) giveUp(unfinished []string) *Error {
	text := "the worker stopped before the handoff was complete"
	if len(unfinished) > 0 {
		text += ", and abandoned " + strings.Join(unfinished[:min(len(unfinished), 3)], ", ")
	}
	if len(unfinished) > 3 {
		text += fmt.Sprintf(" and %d more", len(unfinished)-3)
	}
	err := fail(ErrTimeout, "%s; allow more time", text)
	w.peer.logf("shardbus: %v", err)
	return err
}

func (w *Worker) handOff(ctx context.Context) *Error {
	p := w.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil
	}
	if !p.leaving {
		p.leaving = true
		p.stopsAt, _ = ctx.Deadline()
		if p.session.phase == serving {
			p.session.offerNothing(p.stopsAt)
		}
		p.notify()
	}
	finishing, cancel := p.session.limitBacklog(ctx)
	defer cancel()
	if deadline, bounded := ctx.Deadline(); bounded { // the other half is for running handlers
		finishing, cancel = context.WithTimeout(finishing, time.Until(deadline)/2)
		defer cancel()
	}
	if !p.await(finishing, p.hostsNothing) {
		p.session.turns.returnUnstarted()
		p.await(ctx, p.hostsNothing)
	}
	if s := p.session; s.open() && !s.handedOff() {
		return w.giveUp(s.turns.unfinished()).because(ctx.Err())
	}
	return p.loss
}

// hostsNothing is false while a HELLO is unanswered too, because states may follow its WELCOME.
func (p *peer) hostsNothing() bool {
	for _, s := range p.sessions {
		if !s.handedOff() {
			return false
		}
	}
	return !p.seeksBacklog()
}

// askSlot bounds a worker's open asks. A node renews credit only while they hold at most half of
// it. Each depth of a call chain has its own share, so that callers cannot starve their callees.
func (p *peer) askSlot(ctx context.Context, sender *turn) (release func(), err *Error) {
	depth := 0
	if sender != nil {
		depth = sender.depth()
	}
	p.mu.Lock()
	slots := p.session.turns.askSlots
	if sender != nil {
		sender.owner.session.turns.waits(sender)
	}
	p.mu.Unlock()
	if depth >= len(slots) || ctx.Err() != nil { // an ask that has ended is never sent
		return func() {}, nil
	}
	select {
	case slots[depth] <- struct{}{}:
		return func() { <-slots[depth] }, nil
	case <-ctx.Done():
		p.mu.Lock()
		defer p.mu.Unlock()
		if limit := cap(slots[depth]); ctx.Err() != context.Canceled && p.problem == nil {
			return nil, fail(ErrExpired, "not sent before the deadline: this worker is at its "+
				"limit of %d open asks; raise the timeout or the node's client_credit", limit)
		}
		return nil, p.abandon(&message{}, ctx.Err())
	}
}

func newAskSlots(w welcome) (slots []chan struct{}) {
	credit := w.credit.envelopes
	if w.calls { // such a node excuses 16 windows of long asks, and the slots add up to 15
		credit *= 30
	}
	for _, divisor := range []uint64{8, 4, 16, 32, 64, 128} {
		slots = append(slots, make(chan struct{}, (credit+divisor-1)/divisor))
	}
	return slots
}
