package shardbus

import (
	"context"
	"errors"
	"sync/atomic"
)

// Iterator yields the values of Watch, Query or StoredIDs. It fetches them only inside Next.
// Any goroutine may call Close, but only one at a time the other methods.
//
//	defer values.Close()
//	for values.Next() {
//		use(values.Value())
//	}
//	return values.Err()
type Iterator[T any] struct {
	ctx    context.Context
	cancel func()
	closed atomic.Bool
	fetch  fetcher[T]
	ended  bool
	value  T
	err    error
}

// fetcher waits for the next value. It returns false at the end and with an error.
type fetcher[T any] func(ctx context.Context, value *T) (bool, *Error)

func iterate[T any](ctx context.Context, fetch fetcher[T]) *Iterator[T] {
	ctx, cancel := context.WithCancel(ctx)
	return &Iterator[T]{ctx: ctx, cancel: cancel, fetch: fetch}
}

func failedIterator[T any](err *Error) *Iterator[T] {
	return &Iterator[T]{cancel: func() {}, ended: true, err: err}
}

// Next waits for the next value. It returns false at the end, after Close, and after an error.
func (it *Iterator[T]) Next() bool {
	if it.ended {
		return false
	}
	if it.ctx.Err() == nil {
		var value T
		found, err := it.fetch(it.ctx, &value)
		if found {
			it.value = value
			return true
		}
		if err != nil {
			it.err = err
		}
	}
	switch cause := it.ctx.Err(); {
	case it.closed.Load():
		it.err = nil
	case errors.Is(cause, context.Canceled):
		it.err = fail(ErrCancelled, "the context was cancelled").because(cause)
	case cause != nil && !errors.Is(it.err, cause):
		it.err = fail(ErrTimeout, "the context's deadline has passed")
	}
	it.ended = true
	it.cancel()
	return false
}

// Value returns what the last successful Next has found. Later values share no memory with it.
func (it *Iterator[T]) Value() T { return it.value }

// Err returns the *Error that ended the iteration, or nil if Close or the last value did.
func (it *Iterator[T]) Err() error { return it.err }

// Close ends the iteration, also while Next is waiting. It may be called more than once.
func (it *Iterator[T]) Close() {
	it.closed.Store(true)
	it.cancel()
}
