package shardbus

import (
	"sync/atomic"
	"time"
)

const (
	silentPings   = 4
	pingsPerLease = 4
)

// session is the state of one connection: handshake, liveness, credit and outgoing frames.
// The driver calls step, receive and finish, which lock the peer. All else needs that lock held.
type session struct {
	testTime atomic.Int64 // of a testing node, in Unix milliseconds; it needs no mutex

	peer      *peer
	endpoint  string
	hello     []byte
	welcome   welcome
	turns     *scheduler // only in a worker
	served    bool       // the node has sent WELCOME
	revoked   revocations
	typeless  bool // a stopping worker has opened it only to send
	lastHost  bool // its DRAIN said that messages may be waiting for this worker
	receiving bool // the driver is here, and inspects the turns next
	ended     refusal
	pauses    pauseWatch
	phase     closePhase
	draining  chan struct{} // closed at DRAIN
	wake      chan struct{} // of the goroutine that owns its socket

	flushes atomic.Uint64 // so far; the driver reads it without the lock

	granted, spent amount
	frames         [][]byte
	inLastFrame    int
	reports        reports // they follow all that is in frames
	flushing       bool    // the next step sends both
	scratch        packer
	spare          []byte // a frame that has been sent
	lastTell       uint64 // the ledger's total after its latest tell
	pings          []ping // unanswered, oldest first

	began, stepped, heard, sent, pinged time.Time
	goodbyeAt                           time.Time
	leaseEnd                            time.Duration // an uptime
}

type ping struct {
	at    time.Time
	tells uint64 // sent before it
}

func newSession(p *peer, endpoint string, hello []byte) *session {
	return &session{peer: p, endpoint: endpoint, hello: hello, began: time.Now(),
		draining: make(chan struct{}), wake: make(chan struct{}, 1)}
}

func (s *session) open() bool { return s.served && s.ended.err == nil }

// send copies an envelope into the next frame, behind the reports so far.
func (s *session) send(envelope []byte) {
	s.closeReports()
	s.buffer(envelope)
	s.flush()
}

// flush has the driver send what is buffered.
func (s *session) flush() {
	if s.flushes.Add(1); !s.flushing && len(s.frames)+s.reports.count() > 0 {
		s.flushing = true
		signal(s.wake)
	}
}

func (s *session) closeReports() {
	if s.reports.count() > 0 {
		s.buffer(s.reports.take())
	}
}

// makeRoom sends the reports if one more, with `size` bytes of data, might not fit their frame.
func (s *session) makeRoom(size int) {
	r := &s.reports
	size += len(r.ended) + len(r.released) + itemOverhead
	if r.count() >= min(frameBatch-1, s.welcome.batch) || size > min(flushBytes, s.welcome.frame) {
		s.closeReports()
		s.flush()
	}
}

// buffer copies an envelope that can wait for the next flush, ahead of the reports.
func (s *session) buffer(envelope []byte) {
	if s.ended.err != nil {
		return
	}
	last := len(s.frames) - 1
	if last >= 0 && s.inLastFrame < min(frameBatch, s.welcome.batch) &&
		len(s.frames[last])+len(envelope) <= min(flushBytes, s.welcome.frame) {
		s.frames[last] = append(s.frames[last], envelope...)
		s.inLastFrame++
		return
	}
	s.frames, s.inLastFrame = append(s.frames, append(s.spare[:0], envelope...)), 1
	s.spare = nil
}

func (s *session) affords(size int) bool { return s.spent.plus(size).within(s.granted) }

func (s *session) spend(envelope []byte) {
	s.spent = s.spent.plus(len(envelope))
	s.send(envelope)
}

// takesCalls is false once the node has announced its shutdown. To a worker that is leaving, the
// same GOODBYE only says that the handoff is complete.
func (s *session) takesCalls() bool {
	return s.open() && s.phase == serving && (s.goodbyeAt.IsZero() || s.peer.leaving)
}

// handedOff is true once the node has said that it has no more turns for this worker.
func (s *session) handedOff() bool {
	return s.typeless || s.phase != serving || !s.goodbyeAt.IsZero()
}

func (s *session) hasUnconfirmedTells() bool { return s.peer.tells.settled < s.lastTell }

func (s *session) leased(now time.Duration) bool {
	return s.welcome.lease == 0 || now < s.leaseEnd
}

func (s *session) end(why refusal) {
	if s.ended.err != nil {
		return
	}
	why.err = s.pauses.explain(why.err, time.Now())
	s.ended = why
	signal(s.wake)
	if s.turns != nil {
		s.turns.discardAll()
	}
	s.peer.sessionEnded(s)
}

func (s *session) lose(reason string) {
	s.end(refusal{err: fail(ErrUnreachable, "%s: %s", s.endpoint, reason)})
}

// step runs the timers, and returns the frames to send. It takes back those of the last step.
func (s *session) step(now time.Time, sent [][]byte) (frames [][]byte, alive bool) {
	s.peer.mu.Lock()
	defer s.peer.mu.Unlock()
	if len(sent) > 0 && cap(sent[0]) <= flushBytes {
		s.spare = sent[0]
	}
	switch {
	case s.open():
		s.watch(now)
	case now.Sub(s.began) >= helloPatience:
		s.lose("no answer to the handshake")
	case now.Sub(s.sent) >= helloInterval:
		s.send(s.hello)
	}
	s.stepped = now
	s.pauses.tick(now)
	if s.ended.err != nil || s.phase == finished {
		return nil, false
	}
	if s.flushing {
		s.closeReports()
		frames, s.frames, s.flushing, s.sent = s.frames, nil, false, now
	}
	return frames, true
}

func (s *session) watch(now time.Time) {
	interval, lease := s.welcome.ping, s.welcome.lease
	if now.Sub(s.stepped) > 2*interval+2*tickInterval {
		s.heard = now // this process was paused
	}
	silence := now.Sub(s.heard)
	quiet := interval > 0 && (silence >= interval || now.Sub(s.sent) >= interval)
	if quiet && now.Sub(s.pinged) >= interval ||
		lease > 0 && now.Sub(s.pinged) >= lease/pingsPerLease ||
		len(s.pings) == 0 && s.hasUnconfirmedTells() {
		s.pinged, s.pings = now, append(s.pings, ping{now, s.lastTell})
		s.send(control(kindPing))
	}
	if interval > 0 && silence >= silentPings*interval && silence >= lease {
		s.lose("the node is silent")
	}
	if s.phase == serving && !s.takesCalls() &&
		(s.goodbyeExpired(now) || !s.peer.awaitsReplies(s) && !s.hasUnconfirmedTells()) {
		s.lose("the node is shutting down")
	}
}

// finish ends the session, and returns the frames that a graceful close still has to send.
func (s *session) finish(why breakage) (frames [][]byte) {
	s.peer.mu.Lock()
	defer s.peer.mu.Unlock()
	if s.open() && why == intact {
		s.send(control(kindGoodbye))
		frames = s.frames
	}
	if why == notAccepted {
		s.lose("cannot connect; check the address and that the node is running")
	}
	s.lose("the connection was closed")
	return frames
}

func (s *session) receive(frame []byte) {
	s.peer.mu.Lock()
	defer s.peer.mu.Unlock()
	s.heard, s.receiving = time.Now(), true
	var previous request
	for len(frame) > 0 && s.ended.err == nil {
		frame = frame[s.takeFirst(frame, &previous):]
	}
	if s.turns != nil {
		s.turns.grant()
		s.turns.executor.dispatch()
	}
	s.receiving = false
	s.peer.notify()
}

// takeFirst handles one envelope, and returns its size.
func (s *session) takeFirst(data []byte, previous *request) int {
	if s.turns != nil {
		if size := quickInvoke(data, previous); size > 0 {
			s.turns.enqueue(previous, size)
			return size
		}
	}
	if correlation, payload, size := quickReply(data); size > 0 && s.served {
		if s.peer.resolve(correlation, answer{payload: payload}); s.turns != nil {
			s.turns.countAnswer(size)
		}
		return size
	}
	reader := newTreeReader(data)
	defer reader.release()
	next, bad := readEnvelope(reader)
	switch {
	case bad != nil: // credit and turns can no longer be counted
		s.end(refusal{err: bad})
	case s.served:
		s.take(next)
	default:
		s.handshake(next)
	}
	return next.size
}

func (s *session) handshake(e envelope) {
	switch body := e.body.(type) {
	case welcome:
		if err := s.peer.hosted.check(body, s.peer.config); err != nil {
			s.end(refusal{err: err})
			return
		}
		s.welcome, s.granted, s.served = body, body.credit, true
		s.leaseEnd, s.stepped = s.began.Sub(epoch)+body.lease, s.heard
		if s.peer.hosted != nil {
			s.turns = newScheduler(s)
			s.pauses = newPauseWatch(body.ping, s.peer.config.MaxPause, s.heard)
		}
		s.peer.sessionOpened(s)
	case refusal:
		if e.kind == kindReject {
			s.end(body)
		}
	}
}

func (s *session) take(e envelope) {
	if s.turns != nil {
		s.turns.take(e)
	}
	switch e.kind {
	case kindReply, kindError:
		s.peer.answered(e.body.(answer))
	case kindCredit:
		grant := e.body.(amount)
		if grant.envelopes > s.granted.envelopes {
			s.granted.envelopes = grant.envelopes
		}
		if grant.bytes > s.granted.bytes {
			s.granted.bytes = grant.bytes
		}
		s.peer.drain()
	case kindPing:
		s.send(control(kindPong))
	case kindPong:
		s.pong()
	case kindGoodbye:
		if s.goodbyeAt.IsZero() {
			s.goodbyeAt = s.heard
		}
		s.advanceClose(e)
	case kindDrain, kindFinAck, kindDone:
		s.advanceClose(e)
	case kindNoSession, kindReject:
		s.end(e.body.(refusal))
	case kindWelcome:
		if e.body.(welcome).session != s.welcome.session {
			s.lose("the node started another session")
		}
	}
}

func (s *session) pong() {
	if len(s.pings) == 0 {
		return
	}
	s.leaseEnd = s.pings[0].at.Sub(epoch) + s.welcome.lease
	s.peer.tells.confirm(s.pings[0].tells)
	s.pings = s.pings[1:]
	signal(s.wake) // later tells need the next PING
	if s.turns != nil {
		s.turns.resume()
	}
}
