package shardbus

import (
	"context"
	"reflect"
)

const enqueueType = "$enqueue"

// Ref addresses one entity. It is a cheap value that is safe for concurrent use.
type Ref struct {
	peer         *peer
	turn         *turn // of the handler that made it
	typeName, id string
	operation    string
	retry        *RetryPolicy
}

// WithOperation returns a Ref whose messages carry this operation id, of at most 64 bytes. The
// entity handles one message per id, and answers repeats with the first reply.
func (r Ref) WithOperation(id string) Ref {
	r.operation = id
	return r
}

// WithRetry returns a Ref whose asks are retried. Each ask takes effect at most once: it gets a
// generated operation id unless the Ref has one.
func (r Ref) WithRetry(policy RetryPolicy) Ref {
	r.retry = &policy
	return r
}

// Tell queues a message that gets no answer; Client.Flush confirms it. While the queue is full it
// waits, and fails with ErrOverloaded when ctx ends. Otherwise an ended ctx does not prevent it.
// The payload is encoded before Tell returns. In a durable handler, an error rolls the entity back.
func (r Ref) Tell(ctx context.Context, method string, payload any) error {
	m, err := r.message(ctx, method, payload)
	stored := false
	if sender := r.sender(ctx); sender != nil {
		if stored, err = sender.addTell(r.typeName, m, err); err == nil && !stored {
			sender.owner.keep()
			err = sender.stamp(m)
		}
	}
	if err == nil && !stored {
		err = r.peer.tell(ctx, m)
	}
	if err != nil {
		return err
	}
	return nil
}

// Enqueue sends a stored tell. It returns once the node has committed the message, even if the type
// has no worker now. The message is then handled once, after those that were enqueued before it, or
// becomes a dead letter. ErrMailboxFull means that the entity's stored queue is full. Deadlines,
// operation ids and retries are as for Ask, and a handler's rollback does not take it back.
func (r Ref) Enqueue(ctx context.Context, method string, payload any) error {
	m, err := r.message(ctx, method, payload)
	if err != nil {
		return err
	}
	m.typeName, m.payload = enqueueType, packer{}.array(2).text(m.typeName).bytes(m.payload)
	if _, err = r.send(ctx, m); err != nil {
		return err
	}
	return nil
}

// Ask sends a message and decodes the reply as an R. Every error is an *Error. Cancelling ctx ends
// the wait, removes the ask from its queue, and signals a running handler if that is Cancellable.
// The deadline covers all attempts of a retried ask.
func Ask[R any](ctx context.Context, to Ref, method string, payload any) (R, error) {
	var reply, none R
	data, err := to.ask(ctx, method, payload)
	if err == nil {
		err = decodeReply(data, &reply, to.typeName, method)
	}
	if err != nil {
		return none, err
	}
	return reply, nil
}

func decodeReply[R any](data []byte, reply *R, typeName, method string) *Error {
	if err := decodePayload(data, reply); err != nil {
		return fail(ErrDecodeFailed, "the reply of %s.%s is not a %v: %v",
			typeName, method, reflect.TypeFor[R](), err).because(err)
	}
	return nil
}

func (r Ref) ask(ctx context.Context, method string, payload any) ([]byte, *Error) {
	m, err := r.message(ctx, method, payload)
	if err != nil {
		return nil, err
	}
	return r.send(ctx, m)
}

// send makes an ask of the message, and waits for its reply.
func (r Ref) send(ctx context.Context, m *message) ([]byte, *Error) {
	if r.retry != nil || r.peer.hosted != nil { // one deadline covers several waits
		var cancel func()
		ctx, cancel = r.peer.withDeadline(ctx)
		defer cancel()
	}
	handler, sender := handlerOf(ctx), r.sender(ctx)
	if handler != nil {
		m.setHeader("$chain", handler.extendedChain())
	}
	if sender != nil {
		sender.openAsks.Add(1) // first, so that the end of the turn sees this or is seen below
		defer sender.openAsks.Add(-1)
		if sender.closed.Load() {
			sender.owner.keep()
		}
		if err := sender.stamp(m); err != nil {
			return nil, err
		}
	}
	if r.peer.hosted != nil {
		release, err := r.peer.askSlot(ctx, sender)
		if err != nil {
			return nil, err
		}
		defer release()
	}
	if r.retry != nil {
		return r.retry.ask(ctx, r.peer, m)
	}
	return r.peer.ask(ctx, m)
}

func (r Ref) message(ctx context.Context, method string, payload any) (*message, *Error) {
	if r.peer == nil {
		return nil, fail(ErrInvalidArgument, "the Ref is empty; get one from Entity")
	}
	if len(r.operation) > maxOperation {
		return nil, fail(ErrInvalidArgument, "the operation id has %d bytes; use at most %d",
			len(r.operation), maxOperation)
	}
	portable := r.peer.config.PortableValues || r.turn != nil && r.turn.owner.kind.defined
	m, err := newMessage(r.typeName, r.id, method, payload, portable)
	if err != nil {
		return nil, err
	}
	if r.operation != "" {
		m.setHeader("op", []byte(r.operation))
	}
	if isSlotID(r.operation) {
		// It comes from an earlier call, which the slot's next use would let the store forget.
		idSlots.discard()
		m.setHeader("$repeat", true)
	}
	TraceFrom(ctx).addTo(m)
	return m, nil
}

// sender returns the turn that is calling, if that runs in the Ref's own worker.
func (r Ref) sender(ctx context.Context) *turn {
	// The context comes first: an entity may keep a Ref from an earlier turn in its state.
	if handler := handlerOf(ctx); handler != nil && handler.turn.peer == r.peer {
		return handler.turn
	}
	return r.turn
}
