package shardbus

import (
	"container/list"
	"context"
	"time"
	"unicode/utf8"
)

// message is an outgoing tell or ask, or a report that must not overtake them.
type message struct {
	typeName, id, method string
	headers              map[string]any
	payload              []byte
	sender               *activation // if the node should check that it still exists
	origin               *turn       // of the sender
	report               []byte

	// For asks only.
	done        chan answer
	ctx         context.Context
	deadline    time.Time
	left        time.Duration // until then, when it was last looked at
	repeat      bool          // an earlier attempt may have taken effect
	readsEvents bool          // it is the ask of a watch whose values are pages of events
	correlation uint64
	session     *session // that it was sent on
	tellsBefore uint64
	queued      *list.Element
}

func checkText(what, text string, shortest, longest int) *Error {
	if len(text) < shortest || len(text) > longest || !utf8.ValidString(text) {
		return fail(ErrInvalidArgument, "%s %.80q must be %d to %d bytes of UTF-8",
			what, text, shortest, longest)
	}
	return nil
}

func newMessage(typeName, id, method string, value any, portable bool) (*message, *Error) {
	if err := checkText("type", typeName, 1, maxName); err != nil {
		return nil, err
	}
	if err := checkText("method", method, 0, maxMethod); err != nil {
		return nil, err
	}
	if len(id) > maxID {
		return nil, fail(ErrInvalidArgument, "the id has %d bytes; use at most %d", len(id), maxID)
	}
	payload, err := encode(value, portable)
	if err != nil {
		return nil, fail(ErrInvalidArgument, "cannot encode the payload: %v", err).because(err)
	}
	m := &message{typeName: typeName, id: id, method: method, payload: payload}
	return m, m.fits(welcome{id: maxID, payload: maxPayload})
}

func (m *message) fits(limits welcome) *Error {
	if len(m.payload) > limits.payload || len(m.id) > limits.id {
		return fail(ErrTooLarge, "the payload has %d bytes and the id %d; the limits are %d and %d",
			len(m.payload), len(m.id), limits.payload, limits.id)
	}
	return nil
}

func (m *message) setHeader(name string, value any) {
	if m.headers == nil {
		m.headers = map[string]any{}
	}
	m.headers[name] = value
}

// objection says why a session must not carry the message.
func (m *message) objection(s *session) *Error {
	// A node accepts the messages of an entity that it has deactivated, so its successor may too.
	if a := m.sender; a != nil && a.kind.durable() &&
		(a.discarded || a.session != s &&
			(a.session.phase == serving || a.session.revoked.has(a.number))) {
		return a.staleError()
	}
	if m.done != nil && m.origin != nil && m.origin.undone.Load() { // it was queued, or is retried
		return m.origin.undoneError()
	}
	if m.repeat && !s.welcome.lifecycle {
		return errCannotDeduplicate()
	}
	return m.fits(s.welcome)
}

// explain replaces the error of a node that is too old to know the ask's reserved type or method.
func (m *message) explain(err *Error) *Error {
	switch node := &m.session.welcome; {
	case err.Code == ErrInvalidArgument && m.readsEvents && !node.enqueue:
		return fail(ErrVersionMismatch, "node %s cannot read events; upgrade it to 0.4.0", node.node)
	case err.Code != ErrNoSuchType:
	case m.typeName == watchType && !node.calls:
		return fail(ErrVersionMismatch, "the node has no watches; upgrade it to 0.3.0")
	case m.typeName == enqueueType && !node.enqueue:
		return fail(ErrVersionMismatch, "node %s has no stored tells; upgrade it to 0.4.0", node.node)
	}
	return err
}

// pack runs for every call with the peer locked, so it avoids reflection and allocation. The result
// is valid until the session packs the next message.
func (m *message) pack(s *session, correlation uint64) []byte {
	const elements, greeted = 12, 1
	if m.sender != nil && m.sender.session == s {
		m.setHeader("$act", m.sender.number)
	} else if delete(m.headers, "$act"); m.sender != nil {
		delete(m.headers, "$chain") // both have numbers that mean something else in another session
	}
	p, left := s.scratch[:0].array(elements), time.Duration(0)
	if m.done == nil {
		p = p.uint(kindTell).uint(greeted).null()
	} else {
		p = p.uint(kindAsk).uint(greeted).uint(correlation)
		left = min(m.left, maxTimeLeft)
	}
	p = p.text(m.typeName).bytes([]byte(m.id)).text(m.method).null().null() // no generations
	if p = p.uint(uint64(millis(left))).uint(0); m.headers == nil {
		p = p.null()
	} else {
		p = p.value(m.headers)
	}
	s.scratch = p.bytes(m.payload)
	return s.scratch
}
