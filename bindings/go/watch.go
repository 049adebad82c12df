package shardbus

// This file implements lib/wire/WATCHES.md.

import "context"

const watchType = "$watch"

// Watch yields the result of a read-only method as an R, now and whenever it changes, until ctx
// ends. It skips the values that nobody asked for in time, and continues through moves and lost
// connections. Config.Timeout, and the Ref's operation id and retry policy, do not apply.
//
// An error ends it: that of the method, ErrInvalidArgument if the method is not read-only or the
// Ref is a handler's, or ErrStopped once the client is closed.
func Watch[R any](ctx context.Context, to Ref, method string, payload any) *Iterator[R] {
	if to.turn != nil {
		return failedIterator[R](fail(ErrInvalidArgument,
			"a handler's Ref cannot watch %s.%s; use that of a Client", to.typeName, method))
	}
	watched, err := to.message(ctx, method, payload)
	if err != nil {
		return failedIterator[R](err)
	}
	w := &watch{peer: to.peer, watched: watched}
	return iterate(ctx, func(ctx context.Context, value *R) (bool, *Error) {
		data, err := w.next(ctx)
		if err == nil {
			err = decodeReply(data, value, to.typeName, method)
		}
		return err == nil, err
	})
}

type watch struct {
	peer    *peer
	watched *message
	cursor  []byte

	readsEvents bool
}

func (w *watch) next(ctx context.Context) (value []byte, _ *Error) {
	for m := w.watched; value == nil; {
		reply, err := w.peer.read(ctx, message{typeName: watchType, id: m.id, method: "next",
			payload: pack(m.typeName, m.method, m.payload, w.cursor), readsEvents: w.readsEvents})
		if err != nil {
			return nil, err
		}
		var p parser
		tree, cause := newTreeReader(reply).read(maxDepth)
		items := p.array(tree, 2, 2)
		// The cursor is copied, so that it does not keep a whole frame in memory.
		w.cursor, value = append(w.cursor[:0], p.bytes(items[0])...), p.bytes(items[1])
		if cause != nil || p.bad {
			return nil, fail(ErrMalformed, "the node's answer to a watch is not [cursor, value]")
		}
	}
	return value, nil
}
