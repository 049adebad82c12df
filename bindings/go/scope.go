package shardbus

import (
	"context"
	"strings"
	"sync"
	"time"
)

const (
	maxChainBytes     = 2048
	chainLinkOverhead = 16
)

// scope is the context of a handler or hook, with what its messages inherit. Most handlers never
// ask whether it has ended, so it makes the standard context and its timer only when one does.
type scope struct {
	turn    *turn
	headers map[string]any // of its call

	base     context.Context
	timeLeft time.Duration // when the turn was received; 0: no deadline

	mu          sync.Mutex
	standard    context.Context
	cancel      context.CancelFunc
	ended, late bool

	named     sync.Once
	messageID string
}

type scopeKey struct{}

func handlerOf(ctx context.Context) *scope {
	s, _ := ctx.Value(scopeKey{}).(*scope)
	return s
}

func (t *turn) context(base context.Context, call incoming) *scope {
	if parent := call.headers["traceparent"]; parent != nil {
		var p parser
		base = WithTrace(base, Trace{p.text(parent), p.text(call.headers["tracestate"])})
	}
	return &scope{turn: t, headers: call.headers, base: base, timeLeft: call.timeLeft}
}

func (s *scope) Deadline() (deadline time.Time, bounded bool) {
	if s.timeLeft <= 0 {
		return time.Time{}, false
	}
	return s.turn.received.Add(s.timeLeft), true
}

func (s *scope) Done() <-chan struct{} { return s.made().Done() }
func (s *scope) Err() error            { return s.made().Err() }

// String keeps package fmt from reading the fields without the mutex.
func (s *scope) String() string { return "shardbus.Context" }

func (s *scope) Value(key any) any {
	switch key.(type) {
	case scopeKey:
		return s
	case traceKey:
		return s.base.Value(key)
	}
	return s.made().Value(key) // this is how package context links a child to its parent
}

func (s *scope) made() context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.standard == nil {
		if deadline, bounded := s.Deadline(); bounded && (!s.ended || s.late) {
			s.standard, s.cancel = context.WithDeadline(s.base, deadline)
		} else {
			s.standard, s.cancel = context.WithCancel(s.base)
		}
		if s.ended {
			s.cancel()
		}
	}
	return s.standard
}

func (s *scope) end() {
	s.mu.Lock()
	s.ended, s.late = true, s.timeLeft > 0 && time.Since(s.turn.received) >= s.timeLeft
	cancel := s.cancel
	if s.mu.Unlock(); cancel != nil {
		cancel()
	}
}

func (t *turn) chained() bool { return len(t.calls) > 0 && t.calls[0].headers["$chain"] != nil }

// depth counts this turn and those that wait for it.
func (t *turn) depth() int {
	if !t.chained() {
		return 1
	}
	links, _ := t.calls[0].headers["$chain"].([]any)
	return 1 + len(links)
}

// extendedChain returns the newest links that fit, ending with this turn.
func (s *scope) extendedChain() []any {
	t := s.turn
	var p parser
	links := p.list(s.headers["$chain"])
	chain := make([]any, len(links)+1)
	first, size := len(links), len(t.typeName)+len(t.id)+chainLinkOverhead
	chain[first] = []any{t.typeName, []byte(t.id), t.turn}
	for ; first > 0; first-- {
		link := p.array(links[first-1], 3, 3)
		typeName, id, number := p.text(link[0]), p.bytes(link[1]), p.integer(link[2])
		if size += len(typeName) + len(id) + chainLinkOverhead; p.bad || size > maxChainBytes {
			break
		}
		chain[first-1] = []any{typeName, id, number}
	}
	return chain[first:]
}

// stamp marks a message as the entity's, so that the node can hold or refuse it.
func (t *turn) stamp(m *message) *Error {
	a, open := t.owner, !t.closed.Load()
	if !open && a.kind.durable() {
		if err := t.admitLate(); err != nil {
			return err
		}
	}
	t.peer.mu.Lock()
	defer t.peer.mu.Unlock()
	if open || a.kind.durable() {
		if a.discarded || !open && a.rolledBack {
			return a.staleError()
		}
		m.sender, m.origin = a, t
	}
	return nil
}

// addTell returns true if the tell belongs to the turn's commit, instead of being sent. A `problem`
// with such a tell spoils the turn, which would otherwise commit without it.
func (t *turn) addTell(typeName string, m *message, problem *Error) (bool, *Error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed.Load() || !t.owner.kind.durable() || strings.HasPrefix(typeName, "$") {
		return false, problem
	}
	if problem == nil {
		problem = t.changes.reserve(len(m.typeName) + len(m.id) + len(m.method) + len(m.payload))
	}
	if problem == nil {
		t.changes.tells = append(t.changes.tells,
			[]any{m.typeName, []byte(m.id), m.method, m.headers, m.payload})
	} else if t.spoiled == nil {
		t.spoiled = problem
	}
	return true, problem
}
