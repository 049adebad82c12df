package shardbus

import (
	"context"
	"unicode/utf8"
)

// Trace is a W3C trace context: the values of the headers traceparent and tracestate.
type Trace struct{ Parent, State string }

type traceKey struct{}

// WithTrace returns a context whose tells and asks carry the trace. A value over 512 bytes or with
// invalid UTF-8 is left out, so that bad trace data never fails a call.
func WithTrace(ctx context.Context, trace Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, trace)
}

// TraceFrom returns the context's trace. A handler's context has that of its message.
func TraceFrom(ctx context.Context) Trace {
	trace, _ := ctx.Value(traceKey{}).(Trace)
	return trace
}

func (t Trace) addTo(m *message) {
	usable := func(text string) bool {
		return text != "" && len(text) <= 512 && utf8.ValidString(text)
	}
	if usable(t.Parent) {
		m.setHeader("traceparent", t.Parent)
		if usable(t.State) {
			m.setHeader("tracestate", t.State)
		}
	}
}
