package shardbus

import (
	"math"
	"time"
	"unicode/utf8"
)

// Kinds of envelopes.
const (
	kindTell       = 1
	kindAsk        = 2
	kindReply      = 3
	kindError      = 4
	kindHello      = 10
	kindWelcome    = 11
	kindReject     = 12
	kindNoSession  = 13
	kindGoodbye    = 14
	kindPing       = 15
	kindPong       = 16
	kindCredit     = 17
	kindPressure   = 21
	kindWithdraw   = 22
	kindDrain      = 23
	kindFin        = 24
	kindFinAck     = 25
	kindDone       = 26
	kindOffer      = 73
	kindInvoke     = 74
	kindActivate   = 75
	kindDeactivate = 76
	kindCancel     = 77
	kindCompleted  = 78
	kindEffect     = 79
	kindPart       = 80
	kindPartAck    = 81
	kindAbort      = 82
	kindClock      = 83
	kindDrop       = 84
)

// Limits of the protocol; sizes are in bytes.
const (
	maxPayload   = 1044480
	maxID        = 256
	maxName      = 64
	maxMethod    = 128
	maxOperation = 64
	maxCause     = 64
	maxText      = 1024
	maxDepth     = 32
	maxBatch     = 1024
	frameBatch   = 128 // short frames let the client, the node and the worker overlap
	maxInteger   = 1<<53 - 1
	day          = 24 * time.Hour
	maxTimeLeft  = day
	flushBytes   = 64 << 10
)

// amount is credit, granted or used.
type amount struct{ envelopes, bytes uint64 }

func (a amount) plus(size int) amount { return amount{a.envelopes + 1, a.bytes + uint64(size)} }

func (a amount) within(limit amount) bool {
	return a.envelopes <= limit.envelopes && a.bytes <= limit.bytes
}

// envelope is what a node has sent. The body is nil for kinds that have none or are unknown.
type envelope struct {
	kind uint64
	size int
	body any
}

type answer struct {
	correlation any
	payload     []byte
	err         *Error
}

type welcome struct {
	testing                      bool
	session                      uint64
	node                         string
	credit                       amount
	batch, frame, id, payload    int
	ping, lease                  time.Duration
	lifecycle, durable, transfer bool
	calls, workers, views, slots bool
	close, enqueue, drop         bool
}

// refusal is the body of REJECT and NO_SESSION.
type refusal struct {
	err        *Error
	retryAfter time.Duration
}

// stopLosses is the body of GOODBYE: what had no other host than the stopping worker.
type stopLosses struct {
	states map[string]int // in memory, by type
	tells  uint64         // for which it had no time
}

// target names an entity, or with `all` every entity of a type.
type target struct {
	typeName, id string
	all          bool
}

// request is the body of INVOKE, ACTIVATE and DEACTIVATE.
type request struct {
	kind, turn, activation uint64
	typeName, id           string
	concurrent             bool
	calls                  []incoming
	state                  []byte
	mode                   uint64
	reason                 Reason
	stateLimit             int // 0 without the transfer feature
	keep                   bool
}

type incoming struct {
	correlation []byte // packed; nil for a tell
	method      string
	timeLeft    time.Duration
	headers     map[string]any
	payload     []byte
}

type cancellation struct {
	activation uint64
	discard    bool
}

// dropped is the body of DROP: the activations that have ended without a turn.
type dropped []uint64

type abort struct {
	turn   uint64
	recall bool // it leaves a running handler alone
}

type part struct {
	turn uint64
	data []byte
}

// pack encodes an array of values that cannot fail to encode.
func pack(elements ...any) []byte {
	return newWriter(rules{}).array(len(elements), elements...).finish()
}

// array begins an array of `size` elements with those that are given. The library would use
// reflection for each.
func (w *writer) array(size int, first ...any) *writer {
	w.EncodeArrayLen(size)
	for _, element := range first {
		if items, ok := element.([]any); ok && items != nil {
			w.array(len(items), items...)
		} else if err := w.Encode(element); err != nil {
			panic(err)
		}
	}
	return w
}

func control(kind int, body ...any) []byte { return pack(append([]any{kind, 0, nil}, body...)...) }

// pack appends the answer to the call with that packed correlation.
func (a answer) pack(p packer, correlation []byte) packer {
	if a.err == nil {
		return p.array(4).uint(kindReply).uint(0).raw(correlation).bytes(a.payload)
	}
	if correlation == nil {
		correlation = packer{}.null()
	}
	if r, ok := a.err.cause.(*Rejected); ok {
		const carrier = uint64(ErrInvalidArgument)
		p = p.array(6).uint(kindError).uint(0).raw(correlation)
		return p.uint(carrier).text(r.Reason).bytes(r.packed())
	}
	p = p.array(5).uint(kindError).uint(0).raw(correlation)
	return p.uint(uint64(a.err.Code)).text(clip(a.err.Text))
}

// millis rounds up, because 0 usually means "never".
func millis(d time.Duration) int64 { return int64((d + time.Millisecond - 1) / time.Millisecond) }

// parser reads typed values from a tree. It remembers a mismatch and goes on with zero values.
type parser struct{ bad bool }

func (p *parser) require(ok bool) { p.bad = p.bad || !ok }

// array returns at least `padded` elements, of which `required` must have been sent.
func (p *parser) array(tree any, required, padded int) []any {
	items, ok := tree.([]any)
	p.require(ok)
	return p.pad(items, required, padded)
}

func (p *parser) pad(items []any, required, padded int) []any {
	p.require(len(items) >= required)
	for len(items) < padded {
		items = append(items, nil)
	}
	return items
}

func (p *parser) list(tree any) []any { return p.array(or(tree, []any{}), 0, 0) }

func (p *parser) fields(tree any) map[string]any {
	fields, ok := tree.(map[string]any)
	p.require(ok || tree == nil)
	return fields
}

func (p *parser) integer(tree any) uint64 {
	number, ok := tree.(uint64)
	if float, is := tree.(float64); is && float >= 0 && float == math.Trunc(float) {
		number, ok = uint64(math.Min(float, maxInteger+1)), true
	}
	p.require(ok && number <= maxInteger)
	return number
}

func (p *parser) optional(tree any, fallback uint64) uint64 {
	if tree == nil {
		return fallback
	}
	return p.integer(tree)
}

func (p *parser) duration(tree any) time.Duration {
	return time.Duration(p.optional(tree, 0)) * time.Millisecond
}

func (p *parser) boolean(tree any) bool {
	value, ok := tree.(bool)
	p.require(ok || tree == nil)
	return value
}

func (p *parser) bytes(tree any) []byte {
	if text, ok := tree.(str); ok {
		return text
	}
	data, ok := tree.([]byte)
	p.require(ok || tree == nil)
	return data
}

func (p *parser) text(tree any) string {
	data := p.bytes(tree)
	p.require(utf8.Valid(data))
	return string(data)
}

func (p *parser) failure(code, text any) *Error {
	number := p.integer(code)
	p.require(number > 0 && number <= math.MaxUint16)
	return fail(Code(number), "%s", p.text(text))
}

func or(tree, fallback any) any {
	if tree == nil {
		return fallback
	}
	return tree
}

func readEnvelope(reader *treeReader) (envelope, *Error) {
	start := reader.offset()
	tree, err := reader.read(maxDepth)
	if err != nil {
		return envelope{}, fail(ErrMalformed, "the node sent invalid MessagePack: %v", err)
	}
	var p parser
	items := p.array(tree, 3, 4)
	result := envelope{kind: p.integer(items[0]), size: reader.offset() - start}
	p.require(p.integer(items[1]) <= math.MaxUint32)
	result.body = p.body(result.kind, items)
	if p.bad {
		return result, fail(ErrMalformed, "the node sent an invalid envelope of kind %d",
			result.kind)
	}
	return result, nil
}

func (p *parser) body(kind uint64, items []any) any {
	switch kind {
	case kindReply:
		return answer{correlation: items[2], payload: p.bytes(items[3])}
	case kindError:
		items = p.pad(items, 4, 7)
		err := p.failure(items[3], items[4])
		if details, ok := items[5].([]byte); ok && err.Code == ErrInvalidArgument {
			err = (&Rejected{err.Text, string(details)}).asError()
		}
		if ms, _ := items[5].(uint64); err.Code == ErrOverloaded && ms <= uint64(millis(day)) {
			err.RetryAfter = time.Duration(ms) * time.Millisecond
		}
		if cause, _ := items[6].(str); len(cause) <= maxCause && utf8.Valid(cause) {
			err.Cause = string(cause)
		}
		return answer{correlation: items[2], err: err}
	case kindWelcome:
		return p.welcome(p.fields(items[3]))
	case kindReject, kindNoSession:
		body := p.fields(items[3])
		return refusal{p.failure(body["code"], body["text"]), p.duration(body["retry_after_ms"])}
	case kindGoodbye:
		lost := stopLosses{map[string]int{}, p.integer(or(p.pad(items, 0, 5)[4], uint64(0)))}
		for name, count := range p.fields(items[3]) {
			lost.states[name] = int(p.integer(count))
		}
		return lost
	case kindDrain:
		return p.boolean(items[3])
	case kindCredit:
		return p.amount(items[3:])
	case kindPressure:
		return p.overflowing(items[3])
	case kindInvoke:
		return p.request(kind, p.pad(items, 8, 9)[3:])
	case kindActivate, kindDeactivate:
		return p.request(kind, p.pad(items, 8, 10)[3:])
	case kindCancel:
		return cancellation{p.integer(items[3]), p.boolean(p.pad(items, 5, 5)[4])}
	case kindDrop:
		var activations dropped
		for _, number := range p.array(items[3], 0, 0) {
			activations = append(activations, p.integer(number))
		}
		return activations
	case kindAbort:
		return abort{p.integer(items[3]), p.boolean(p.pad(items, 4, 5)[4])}
	case kindClock:
		return testClock{p.integer(items[3]), p.integer(p.pad(items, 5, 5)[4])}
	case kindPart:
		return part{p.integer(items[3]), p.bytes(p.pad(items, 5, 5)[4])}
	case kindPartAck:
		return p.integer(items[3])
	}
	return nil
}

func (p *parser) amount(tree any) amount {
	items := p.array(tree, 2, 2)
	return amount{p.integer(items[0]), p.integer(items[1])}
}

func (p *parser) welcome(body map[string]any) welcome {
	limits, features := p.fields(body["limits"]), map[string]bool{}
	for _, feature := range p.list(body["features"]) {
		features[p.text(feature)] = true
	}
	return welcome{
		session:   p.integer(body["session"]),
		node:      p.text(p.array(body["node"], 6, 6)[0]),
		credit:    p.amount(body["credit"]),
		batch:     int(p.optional(limits["batch"], maxBatch)),
		frame:     int(p.optional(limits["frame_bytes"], 1<<20)),
		id:        int(p.optional(limits["id_bytes"], maxID)),
		payload:   int(p.optional(limits["payload_bytes"], maxPayload)),
		ping:      p.duration(body["ping_ms"]),
		lease:     p.duration(body["worker_lease_ms"]),
		lifecycle: features["lifecycle"],
		durable:   features["durable"],
		transfer:  features["transfer"],
		calls:     features["calls"],
		workers:   features["workers"],
		views:     features["views"],
		slots:     features["slots"],
		close:     features["close"],
		enqueue:   features["enqueue"],
		drop:      features["drop"],
		testing:   features["clock"],
	}
}

func (p *parser) overflowing(notices any) map[target]bool {
	const overflow = 4
	targets := map[target]bool{}
	for _, item := range p.list(notices) {
		if notice := p.array(item, 3, 3); p.integer(notice[2]) >= overflow {
			targets[target{p.text(notice[0]), string(p.bytes(notice[1])), notice[1] == nil}] = true
		}
	}
	return targets
}

func (p *parser) request(kind uint64, body []any) request {
	r := request{kind: kind, turn: p.integer(body[0]), activation: p.integer(body[1]),
		typeName: p.text(body[2]), id: string(p.bytes(body[3]))}
	switch kind {
	case kindActivate:
		r.state, r.mode = p.bytes(body[4]), p.optional(body[5], 0)
	case kindDeactivate:
		r.reason, r.keep = Reason(p.integer(body[4])), p.boolean(body[6])
		r.stateLimit = int(p.optional(body[5], 0))
	default:
		r.concurrent = p.boolean(body[4])
		for _, item := range p.array(body[5], 1, 0) {
			call := p.array(item, 5, 5)
			var correlation []byte
			if call[0] != nil {
				correlation = packer{}.value(call[0])
			}
			r.calls = append(r.calls, incoming{correlation, p.text(call[1]), p.duration(call[2]),
				p.fields(call[3]), p.bytes(call[4])})
		}
	}
	return r
}
