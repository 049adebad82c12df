package shardbus

// This file implements lib/wire/EVENTS.md.

import (
	"context"
	"errors"
	"reflect"
	"strconv"
	"time"
)

// EventPosition is a place in an entity's history: the result of AtRevision, an event's Cursor,
// AtOldest or AtNow. The empty one is not set.
type EventPosition string

// The positions before the oldest event that is still stored, and after the newest.
const (
	AtOldest EventPosition = "oldest"
	AtNow    EventPosition = "now"
)

// AtRevision returns the position of a revision. The first event comes after 0.
func AtRevision(revision uint64) EventPosition {
	return EventPosition(strconv.FormatUint(revision, 10))
}

// CommittedEvent is an event as it was stored.
type CommittedEvent[E any] struct {
	Revision uint64
	Event    E
	Cursor   EventPosition // to continue from; unlike a revision, it reveals a changed history
	Time     time.Time     // of the commit, by the store's clock
	Version  int           // of the type when it was stored; no upgrade is applied
}

// HistoryOptions selects a page of events. The zero value gives the first ones.
type HistoryOptions struct {
	After  EventPosition `msgpack:"after,omitempty"`  // forwards from here
	Before EventPosition `msgpack:"before,omitempty"` // or backwards, with the newest first
	Limit  int           `msgpack:"limit,omitempty"`  // up to 1000; default 100
}

// History returns one page of committed events. Large events make it shorter, so only an empty one
// is the end. If ctx has no deadline, Config.Timeout applies. E and the errors are as for Follow.
func History[E any](ctx context.Context, of Ref,
	options HistoryOptions) ([]CommittedEvent[E], error) {
	pages, err := watchEvents(ctx, of, "$history", options)
	if err != nil {
		return nil, err
	}
	ctx, cancel := of.peer.withDeadline(ctx)
	defer cancel()
	found := pages.nextPage(ctx)
	if found.err != nil && ctx.Err() != nil {
		return nil, errWaitEnded(ctx)
	} else if found.err != nil {
		return nil, found.err
	}
	events := make([]CommittedEvent[E], len(found.events))
	for i, packed := range found.events {
		var misfit error
		if events[i], misfit = decodeEvent[E](packed); misfit != nil {
			return nil, misfit
		}
	}
	return events, nil
}

// Follower yields the events of Follow, and holds one page of them at most. Any goroutine may call
// Close, but only one at a time Next.
type Follower[E any] struct {
	open    context.Context
	close   func()
	pages   *watch
	rest    eventPage
	fetched chan eventPage // while a page is on its way, which outlasts the Next that asked
}

// Follow yields an entity's committed events, once and in order, through moves and lost
// connections. For several kinds, make E an interface: see Variant. Nothing is sent before the
// first Next, so AtNow is the time of that. A handler's Ref cannot follow.
func Follow[E any](of Ref, after EventPosition) *Follower[E] {
	f := &Follower[E]{}
	f.open, f.close = context.WithCancel(context.Background())
	f.pages, f.rest.err = watchEvents(f.open, of, "$follow", HistoryOptions{After: after})
	return f
}

// Next waits for an event. The end of ctx loses none, and after ErrDecodeFailed it goes on with the
// next. Every later call repeats any other error, such as ErrHistoryExpired or ErrHistoryChanged.
func (f *Follower[E]) Next(ctx context.Context) (none CommittedEvent[E], _ error) {
	for {
		switch {
		case f.open.Err() != nil:
			return none, fail(ErrCancelled, "the follower is closed")
		case f.rest.err != nil:
			return none, f.rest.err
		case ctx.Err() != nil:
			return none, errWaitEnded(ctx)
		case len(f.rest.events) > 0:
			first := f.rest.events[0]
			f.rest.events = f.rest.events[1:]
			return decodeEvent[E](first)
		case f.fetched == nil:
			f.rest, f.fetched = eventPage{}, make(chan eventPage, 1)
			go func(to chan<- eventPage) { to <- f.pages.nextPage(f.open) }(f.fetched)
		}
		select {
		case f.rest = <-f.fetched:
			f.fetched = nil
		case <-ctx.Done():
		}
	}
}

// Close ends the follower, and a waiting Next, with ErrCancelled. It may be called more than once.
func (f *Follower[E]) Close() { f.close() }

func errWaitEnded(ctx context.Context) *Error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return fail(ErrCancelled, "the context was cancelled").because(ctx.Err())
	}
	return fail(ErrTimeout, "no event came before the deadline").because(ctx.Err())
}

func watchEvents(ctx context.Context, of Ref, method string,
	query HistoryOptions) (*watch, *Error) {
	if of.turn != nil {
		return nil, fail(ErrInvalidArgument,
			"a handler's Ref cannot read the events of %s; use that of a Client", of.typeName)
	}
	watched, err := of.message(ctx, method, query)
	return &watch{peer: of.peer, watched: watched, readsEvents: true}, err
}

type eventPage struct {
	events []CommittedEvent[[]byte]
	err    *Error
}

func (w *watch) nextPage(ctx context.Context) (found eventPage) {
	value, err := w.next(ctx)
	if err != nil {
		return eventPage{err: err}
	}
	var p parser
	tree, cause := newTreeReader(value).read(maxDepth)
	for _, row := range p.list(p.array(tree, 2, 2)[1]) {
		found.events = append(found.events, p.event(row))
	}
	if cause != nil || p.bad {
		return eventPage{err: fail(ErrMalformed, "the node's page of events is unreadable")}
	}
	return found
}

func (p *parser) event(row any) CommittedEvent[[]byte] {
	items := p.array(row, 5, 5)
	return CommittedEvent[[]byte]{
		Revision: p.integer(items[0]),
		Cursor:   EventPosition(p.text(items[1])),
		Time:     time.UnixMilli(int64(p.integer(items[2]))),
		Version:  int(p.integer(items[3])),
		Event:    p.bytes(items[4]),
	}
}

func decodeEvent[E any](packed CommittedEvent[[]byte]) (CommittedEvent[E], error) {
	var event E
	if err := following.decode(inOwnForm(packed.Event, reflect.TypeFor[E]()), &event); err != nil {
		return CommittedEvent[E]{}, fail(ErrDecodeFailed, "event %d is not a %v: %v",
			packed.Revision, reflect.TypeFor[E](), err).because(err)
	}
	return CommittedEvent[E]{Revision: packed.Revision, Event: event, Cursor: packed.Cursor,
		Time: packed.Time, Version: packed.Version}, nil
}
