package shardbus

import (
	"math"
	"time"
	"unicode/utf8"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// cursor reads the usual forms of REPLY and INVOKE without building a tree. It gives the same
// result as readEnvelope, and leaves to that whatever is unusual or invalid.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) take(size uint64) (data []byte) {
	if c.bad = c.bad || size > uint64(len(c.rest)); !c.bad {
		data, c.rest = c.rest[:size:size], c.rest[size:]
	}
	return data
}

func (c *cursor) bigEndian(size uint64) (n uint64) {
	for _, b := range c.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

// skip consumes the prefix if it is next.
func (c *cursor) skip(prefix ...byte) bool {
	for i, b := range prefix {
		if i == len(c.rest) || c.rest[i] != b {
			return false
		}
	}
	c.rest = c.rest[len(prefix):]
	return true
}

func (c *cursor) expect(prefix ...byte) { c.bad = c.bad || !c.skip(prefix...) }

func (c *cursor) integer() uint64 {
	n := c.bigEndian(1)
	if code := byte(n); code >= msgpcode.Uint8 && code <= msgpcode.Uint64 {
		n = c.bigEndian(1 << (code - msgpcode.Uint8))
	} else if code > msgpcode.PosFixedNumHigh {
		c.bad = true
	}
	c.bad = c.bad || n > maxInteger
	return n
}

func (c *cursor) bytes() []byte {
	switch code := byte(c.bigEndian(1)); {
	case msgpcode.IsFixedString(code):
		return c.take(uint64(code & msgpcode.FixedStrMask))
	case code == msgpcode.Str8:
		return c.take(c.bigEndian(1))
	case msgpcode.IsBin(code):
		return c.take(c.bigEndian(1 << (code - msgpcode.Bin8)))
	}
	c.bad = true
	return nil
}

// text allocates nothing if the text is the same as before.
func (c *cursor) text(before string) string {
	data := c.bytes()
	if string(data) == before {
		return before
	}
	c.bad = c.bad || !utf8.Valid(data)
	return string(data)
}

// correlation returns the packed number or reply port, or nil for a tell.
func (c *cursor) correlation() []byte {
	start := c.rest
	if c.skip(msgpcode.Nil) {
		return nil
	}
	if c.skip(msgpcode.FixedArrayLow | 2) {
		c.integer()
	}
	c.integer()
	return start[:len(start)-len(c.rest)]
}

func (c *cursor) headers() map[string]any {
	if c.bad || c.skip(msgpcode.Nil) {
		return nil
	}
	const outerLevels = 3
	reader := newTreeReader(c.rest)
	defer reader.release()
	tree, err := reader.read(maxDepth - outerLevels)
	headers, isMap := tree.(map[string]any)
	c.rest, c.bad = c.rest[reader.offset():], err != nil || !isMap
	return headers
}

// quickScalar returns false unless it has decoded one of the commonest payloads.
func quickScalar(data []byte, target any) bool {
	c := cursor{rest: data}
	switch to := target.(type) {
	case *int64:
		*to = int64(c.integer())
	case *int:
		n := c.integer()
		*to, c.bad = int(n), c.bad || n > math.MaxInt
	case *string:
		*to = string(c.bytes())
	default:
		return false
	}
	return !c.bad
}

// quickReply returns the size 0 unless the data starts with a usual REPLY.
func quickReply(data []byte) (correlation uint64, payload []byte, size int) {
	if c := (cursor{rest: data}); c.skip(msgpcode.FixedArrayLow|4, kindReply, 0) {
		if correlation, payload = c.integer(), c.bytes(); !c.bad {
			size = len(data) - len(c.rest)
		}
	}
	return correlation, payload, size
}

// quickInvoke returns 0 unless the data starts with a usual INVOKE of one call. It overwrites the
// previous request, whose names it can often keep.
func quickInvoke(data []byte, r *request) (size int) {
	c := cursor{rest: data}
	if !c.skip(msgpcode.FixedArrayLow|9, kindInvoke, 0, msgpcode.Nil) {
		return 0
	}
	r.kind, r.turn, r.activation = kindInvoke, c.integer(), c.integer()
	r.typeName, r.id = c.text(r.typeName), c.text(r.id)
	if r.concurrent = c.skip(msgpcode.True); !r.concurrent {
		c.expect(msgpcode.False)
	}
	if c.expect(msgpcode.FixedArrayLow|1, msgpcode.FixedArrayLow|5); r.calls == nil {
		r.calls = make([]incoming, 1)
	}
	r.calls[0] = incoming{c.correlation(), c.text(r.calls[0].method),
		time.Duration(c.integer()) * time.Millisecond, c.headers(), c.bytes()}
	if c.bad {
		*r = request{}
		return 0
	}
	return len(data) - len(c.rest)
}
