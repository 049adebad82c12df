package shardbus

import (
	"context"
	"fmt"
	"net/url"
	"strings"
)

// Caller names the entity that sent a message.
type Caller struct{ Type, ID string }

// CallerFrom returns the sender of a handler's message. It reports false if that is no entity.
func CallerFrom(ctx context.Context) (Caller, bool) {
	s := handlerOf(ctx)
	if s == nil || !s.turn.owner.session.welcome.calls { // an older node passes on any claim
		return Caller{}, false
	}
	var p parser
	from := p.array(s.headers["$from"], 2, 2)
	return Caller{p.text(from[0]), string(p.bytes(from[1]))}, !p.bad
}

// MessageID returns the id of a handler's message, or "" for another context. It is the same for
// each retry and redelivery, and so an idempotency key for other services.
func MessageID(ctx context.Context) string {
	s := handlerOf(ctx)
	if s == nil {
		return ""
	}
	s.named.Do(func() {
		var p parser
		operation := string(p.bytes(s.headers["op"]))
		if operation == "" {
			operation = fmt.Sprintf("%016x%016x", random(), random())
		}
		s.messageID = escape(s.turn.typeName) + "/" + escape(s.turn.id) + "/" + escape(operation)
	})
	return s.messageID
}

func escape(part string) string { return strings.ReplaceAll(url.QueryEscape(part), "+", "%20") }
