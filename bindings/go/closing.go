package shardbus

// This file implements lib/wire/CLOSE.md.

import (
	"context"
	"time"
)

// closePhase is how far a session has come in the acknowledged close. It only advances. No call
// leaves on any session while one awaits FIN_ACK, so a change of nodes keeps the order of calls.
type closePhase int

const (
	serving closePhase = iota
	awaitingFinAck
	awaitingDone
	finished
)

func (s *session) advanceClose(e envelope) {
	p, kind := s.peer, e.kind
	switch {
	case kind == kindDrain && s.phase == serving:
		if s.lastHost = e.body.(bool) && !s.handedOff(); s.lastHost {
			p.lastRound = map[*address]bool{}
		}
		s.phase = awaitingFinAck
		s.send(control(kindFin))
		if s.turns != nil {
			s.turns.discardAll()
		}
		p.problem = fail(ErrUnreachable, "%s: the node is shutting down", s.endpoint)
		close(s.draining)
	case kind == kindFinAck && s.phase == awaitingFinAck:
		s.phase = awaitingDone
		p.tells.confirm(s.lastTell)
		p.drain()
	case kind == kindDone && s.phase == awaitingDone:
		s.phase = finished
		signal(s.wake)
	case kind == kindGoodbye && s.phase != serving && !p.leaving: // or it answers the empty OFFER
		s.lose("the node shut down")
	case kind == kindDone && s.phase != finished:
		s.lose("the node closed the session without confirming its calls")
	}
}

// seeksBacklog is true while a stopping last host is between two nodes, and has not given up.
func (p *peer) seeksBacklog() bool { return p.leaving && !p.closed && p.lastRound != nil }

// triesAsLastHost is true if an attempt that begins now says that the worker is stopping. Only
// those count, because a leaving node may reject the others.
func (p *peer) triesAsLastHost() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seeksBacklog()
}

func (p *peer) failedAsLastHost(a *address, addresses int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastRound[a] = true; len(p.lastRound) == addresses {
		p.lastRound = nil
		p.notify()
	}
}

// pauseDialing ends early for a stopping last host, whose deadline may come first.
func (p *peer) pauseDialing(ctx context.Context, pause time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.await(ctx, p.seeksBacklog)
}

// holdsCalls is true while a new call could overtake those of a closing session.
func (p *peer) holdsCalls() bool {
	for _, s := range p.sessions {
		if s.phase == awaitingFinAck {
			return true
		}
	}
	return false
}

// holdsOnlyOthers is true if calls await a FIN_ACK, and none of them can be from this activation.
// Its report then goes ahead, because the old node may be waiting for its shard to move.
func (p *peer) holdsOnlyOthers(a *activation) bool {
	others := p.holdsCalls()
	for queued := p.queue.Front(); others && queued != nil; queued = queued.Next() {
		sender := queued.Value.(*message).sender
		others = sender != nil && sender != a
	}
	return others
}

// wasDrained is true if the ask went to a node that has since told this peer to use another.
func (p *peer) wasDrained(m *message) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.session != nil && m.session.phase != serving
}
