package shardbus

// This file implements lib/wire/SUBSCRIPTIONS.md.

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"unicode/utf8"
)

const maxBuckets = 65536

// Subscription says whose events a type gets. By default, the receiver has the id of the source.
type Subscription struct {
	Source  string        // the name of a type that stores events
	After   EventPosition // where each source begins: AtRevision(0) (default), AtOldest or AtNow
	To      string        // the id of the one receiver of all sources
	Buckets int           // instead, a number of receivers, whose ids are "0", "1" and so on
}

// SubscribedEvent is an event and the id of the entity that emitted it.
type SubscribedEvent[E any] struct {
	CommittedEvent[E]
	Source string
}

// NoticeKind says why a SubscriptionNotice was sent.
type NoticeKind string

// The kinds of notices.
const (
	NoticeErased   NoticeKind = "erased"
	NoticeExpired  NoticeKind = "expired"
	NoticeChanged  NoticeKind = "changed"
	NoticeReplayed NoticeKind = "replayed"
)

// SubscriptionNotice says that a source's events do not continue from the last one handled.
type SubscriptionNotice struct {
	Kind     NoticeKind
	Source   string // its id
	Revision uint64
}

type subscription struct {
	Subscription
	onEvent handler
}

// Subscribe has a durable type get every event of another, once and in order for each source. E is
// as for Follow. After an error, or an event that is not an E, that source waits until a retry
// succeeds.
func Subscribe[S, E any](t *Type[S], to Subscription,
	handle func(ctx context.Context, e *Entity[S], item SubscribedEvent[E]) error) {
	known := t.subscriptions[:len(t.subscriptions):len(t.subscriptions)] // t may be a copy
	t.subscriptions = append(known, subscription{to, decodingHandler(readItem[E], handle)})
}

// OnNotice sets the handler for the notices of the subscription to the type `source`.
func OnNotice[S any](t *Type[S], source string,
	handle func(ctx context.Context, e *Entity[S], notice SubscriptionNotice) error) {
	if t.onNotice == nil {
		t.onNotice = map[string]handler{}
	}
	t.onNotice[source] = decodingHandler(readNotice, handle)
}

func (t *Type[S]) declareSubscriptions(k *kind) error {
	k.subscriptions = map[string]any{}
	for _, one := range t.subscriptions {
		if err := one.declare(k, t.onNotice[one.Source]); err != nil {
			return fmt.Errorf("in the subscription to %.80q, %w", one.Source, err)
		}
	}
	for _, source := range sortedNames(t.onNotice) {
		if k.subscriptions[source] == nil {
			return fmt.Errorf("OnNotice names %.80q; call Subscribe for that type too", source)
		}
	}
	return nil
}

func (s subscription) declare(k *kind, onNotice handler) error {
	if s.After == "" {
		s.After = AtRevision(0)
	}
	if err := s.check(k); err != nil {
		return err
	}
	keys := map[string]any{"after": string(s.After)}
	if s.To != "" {
		keys["to"] = s.To
	} else if s.Buckets != 0 {
		keys["buckets"] = s.Buckets
	}
	k.subscriptions[s.Source] = keys
	add := func(key, method string, h handler) error {
		if _, taken := k.handlers[method]; taken {
			return fmt.Errorf("a handler uses the method %s; rename yours", method)
		}
		h.calls, h.pace = new(atomic.Uint64), new(pace)
		keys[key], k.handlers[method] = method, h
		return nil
	}
	err := add("method", "on_"+s.Source+"_event", s.onEvent)
	if err == nil && onNotice.run != nil {
		err = add("on_notice", "on_"+s.Source+"_notice", onNotice)
	}
	return err
}

func (s Subscription) check(k *kind) error {
	switch {
	case s.Source == "" || len(s.Source) > maxName || !utf8.ValidString(s.Source):
		return fmt.Errorf("the Source is no type's name; use 1 to %d bytes of UTF-8", maxName)
	case !k.durable():
		return errors.New("the receiver is not durable; set Persistence")
	case k.subscriptions[s.Source] != nil:
		return errors.New("there are two handlers; call Subscribe once, with a Variant of events")
	case s.After != AtRevision(0) && s.After != AtOldest && s.After != AtNow:
		return fmt.Errorf("the field After is %.80q; use AtRevision(0), AtOldest or AtNow", s.After)
	case len(s.To) > maxID || !utf8.ValidString(s.To):
		return fmt.Errorf("the field To is %.80q; use at most %d bytes of UTF-8", s.To, maxID)
	case s.Buckets < 0 || s.Buckets > maxBuckets:
		return fmt.Errorf("the field Buckets is %d; use 1 to %d", s.Buckets, maxBuckets)
	case s.To != "" && s.Buckets != 0:
		return fmt.Errorf("both To (%q) and Buckets choose the receiver; remove one", s.To)
	}
	return nil
}

func readItem[E any](data []byte) (item SubscribedEvent[E], _ error) {
	r := newTreeReader(data)
	defer r.release()
	tree, err := r.read(maxDepth)
	var p parser
	packed, source := p.event(tree), p.bytes(p.array(tree, 6, 6)[5])
	if err != nil || p.bad {
		return item, errors.New("the payload is not an event; leave this method to the node")
	}
	event, err := decodeEvent[E](packed)
	return SubscribedEvent[E]{event, string(source)}, err
}

func readNotice(data []byte) (SubscriptionNotice, error) {
	tree, err := newTreeReader(data).read(maxDepth)
	var p parser
	keys := p.fields(tree)
	notice := SubscriptionNotice{Kind: NoticeKind(p.text(keys["kind"])),
		Source: string(p.bytes(keys["source"])), Revision: p.integer(keys["revision"])}
	if err != nil || p.bad || notice.Kind == "" {
		return notice, errors.New("the payload is not a notice; leave this method to the node")
	}
	return notice, nil
}
