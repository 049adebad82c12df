package shardbus

import (
	"context"
	"time"
)

// How long a stopping worker keeps starting handlers. The rest of the node's handoff_timeout is
// for those that are running then.
const finishTime = 2 * time.Second

// Worker runs entities for one node at a time. If it loses that node, it drops them and connects
// to the next. Stop it to hand its entities back.
type Worker struct{ peer *peer }

// StartWorker waits until a node has accepted the types. Errors and ctx are as for Connect.
func StartWorker(ctx context.Context, config Config, types ...Hosted) (*Worker, error) {
	if len(types) == 0 {
		return nil, fail(ErrInvalidArgument, "a worker needs at least one type")
	}
	hosted := catalog{}
	for _, t := range types {
		k, err := t.compile()
		if err != nil {
			return nil, err
		}
		if hosted[k.name] != nil {
			return nil, fail(ErrInvalidArgument, "type %s is given twice", k.name)
		}
		k.saving.portable = config.PortableValues
		hosted[k.name] = k
	}
	p, err := start(ctx, config, hosted)
	if err != nil {
		return nil, err
	}
	return &Worker{p}, nil
}

// Entity is like Client.Entity, over the worker's connection.
func (w *Worker) Entity(typeName, id string) Ref {
	return Ref{peer: w.peer, typeName: typeName, id: id}
}

// Flush is like Client.Flush.
func (w *Worker) Flush(ctx context.Context) error { return w.peer.flush(ctx) }

// Stop hands all entities back to the node, flushes and disconnects. It handles queued messages for
// up to 2 s and returns the others to the node. It waits for the handoff until ctx ends, without
// Config.Timeout. An error means that a handler was abandoned, or that a state or tell was lost.
// State that is not durable needs another host of its type to go to.
func (w *Worker) Stop(ctx context.Context) error {
	lost := w.handOff(ctx)
	err := w.peer.close(ctx)
	if lost != nil {
		return lost
	}
	return err
}

func (w *Worker) handOff(ctx context.Context) *Error {
	p := w.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.session
	if !p.leaving {
		p.leaving = true
		s.send(control(kindOffer, []any{}))
		p.notify()
	}
	if !s.open() {
		return nil
	}
	patience := finishTime
	if deadline, ok := ctx.Deadline(); ok {
		patience = least(patience, time.Until(deadline)/2)
	}
	finishing, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	done := func() bool { return !s.open() || !s.goodbyeAt.IsZero() }
	if !p.await(finishing, done) {
		s.turns.returnUnstarted()
		if !p.await(ctx, done) {
			return fail(ErrTimeout, "the worker stopped before the handoff was complete; "+
				"allow more time").because(ctx.Err())
		}
	}
	return s.turns.loss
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

// catalog has a worker's types by name. It is nil in a client.
type catalog map[string]*kind

func (c catalog) announce(hello map[string]any) {
	if c == nil {
		return
	}
	types, behaviours := []any{}, map[string]any{}
	for name, k := range c {
		types, behaviours[name] = append(types, []any{name, k.shards}), k.behaviour
	}
	hello["role"], hello["types"], hello["behaviours"] = "worker", types, behaviours
	hello["credit"] = []uint64{workerWindow.envelopes, workerWindow.bytes}
	hello["features"] = []string{"lifecycle", "durable", "transfer", "pressure", "calls"}
}

func (c catalog) check(w welcome) *Error {
	for name, k := range c {
		if !w.lifecycle || k.needsStore && !w.durable || k.limited && !w.calls {
			return fail(ErrConfigMismatch, "node %s is too old to run type %s; upgrade it",
				w.node, name)
		}
	}
	return nil
}
