package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"shardbus"
)

func scriptedClient(t *testing.T) (n *scriptedNode, ref shardbus.Ref) {
	n = playNode(t, func(address string) { ref = connect(t, address).Entity("t", "a") })
	return n, ref
}

func (n *scriptedNode) refuse(code shardbus.Code, advice any) {
	n.send([]any{kindError, 0, n.next(kindAsk)[2], uint16(code), "text", advice})
}

func (n *scriptedNode) reply(value any) {
	n.send([]any{kindReply, 0, n.next(kindAsk)[2], packed(value)})
}

func askLater(t *testing.T, ref shardbus.Ref) <-chan *shardbus.Error {
	result, ctx := make(chan *shardbus.Error, 1), patience(t)
	go func() {
		var detailed *shardbus.Error
		_, err := shardbus.Ask[any](ctx, ref, "add", 1)
		errors.As(err, &detailed)
		result <- detailed
	}()
	return result
}

func TestOverloadHasATimeToRetry(t *testing.T) {
	n, ref := scriptedClient(t)
	for advice, want := range map[any]time.Duration{400: 400 * time.Millisecond, nil: 0, -1: 0,
		"soon": 0, 1.5: 0, 86_400_000: 24 * time.Hour, 86_400_001: 0} {
		result := askLater(t, ref)
		n.refuse(shardbus.ErrOverloaded, advice)
		err := <-result
		same(t, err.Code, shardbus.ErrOverloaded)
		same(t, err.RetryAfter, want)
	}
}

func TestOverloadBeyondTheDeadlineEndsARetriedAsk(t *testing.T) {
	n, ref := scriptedClient(t)
	ref = ref.WithRetry(shardbus.RetryPolicy{})
	result := askLater(t, ref)
	n.refuse(shardbus.ErrOverloaded, 3_600_000)
	same(t, (<-result).RetryAfter, time.Hour)

	result = askLater(t, ref)
	n.refuse(shardbus.ErrUnknownOutcome, nil)
	n.reply(true) // the cluster deduplicates
	n.refuse(shardbus.ErrOverloaded, 3_600_000)
	same(t, (<-result).Code, shardbus.ErrUnknownOutcome)
}

func TestOverloadEndsAnAskAtTheDefaultTimeout(t *testing.T) {
	var client *shardbus.Client
	playNode(t, func(address string) {
		var err error
		client, err = shardbus.Connect(patience(t),
			shardbus.Config{Addresses: []string{address}, Timeout: 20 * time.Millisecond})
		check(t, err)
	})
	open, cancel := context.WithCancel(context.Background())
	defer cancel()
	for _, ctx := range []context.Context{context.Background(), open} {
		_, err := shardbus.Ask[any](ctx, client.Entity("t", "a"), "add", 1)
		same(t, errors.Is(err, context.DeadlineExceeded), true)
	}
	check(t, client.Close(patience(t)))
}

func TestOverloadDelaysRetriesAndWatches(t *testing.T) {
	n, ref := scriptedClient(t)
	refuseOnce := func() {
		began := time.Now()
		n.refuse(shardbus.ErrOverloaded, 250)
		n.reply([]any{[]byte("cursor"), packed(1)})
		same(t, time.Since(began) >= 250*time.Millisecond, true) // no load can make it earlier
	}
	result := askLater(t, ref.WithRetry(shardbus.RetryPolicy{MaxBackoff: time.Millisecond}))
	refuseOnce()
	same(t, <-result, nil)
	watch, found := shardbus.Watch[int](patience(t), ref, "get", nil), make(chan bool)
	go func() { found <- watch.Next() }()
	refuseOnce()
	same(t, <-found, true)
}

func TestOverloadIsNotHiddenByARetryThatExpires(t *testing.T) {
	n, ref := scriptedClient(t)
	for _, first := range []shardbus.Code{shardbus.ErrOverloaded, shardbus.ErrExpired} {
		result := askLater(t, ref.WithRetry(shardbus.RetryPolicy{MaxAttempts: 2}))
		n.refuse(first, nil)
		n.refuse(shardbus.ErrExpired, nil)
		same(t, (<-result).Code, first)
	}
}
