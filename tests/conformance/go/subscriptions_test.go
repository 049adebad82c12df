package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"shardbus"
)

type (
	payerEvent     interface{}
	payerPaid      struct{ Amount int }
	payerFrozen    struct{}
	statementState struct{ Lines string }
	statement      = shardbus.Entity[statementState]
	paidItem       = shardbus.SubscribedEvent[payerPaid]
)

// payers is a testing node that runs the type "payer".
type payers struct {
	*testing.T
	node
	client *shardbus.Client
}

func startPayers(t *testing.T) payers {
	check(t, shardbus.Variant(map[string]payerEvent{"Paid": payerPaid{}, "Frozen": payerFrozen{}}))
	hosted := shardbus.Define[int]("payer")
	hosted.Shards = 2
	shardbus.Apply(hosted, func(count *int, _ payerEvent) { *count++ })
	shardbus.Handle(hosted, "pay",
		func(_ context.Context, e *shardbus.Entity[int], amount int) (bool, error) {
			if amount == 0 {
				return true, e.Emit(payerFrozen{})
			}
			return true, e.Emit(payerPaid{amount})
		})
	shardbus.Handle(hosted, "erase",
		func(_ context.Context, e *shardbus.Entity[int], _ any) (bool, error) {
			return true, e.Erase()
		})
	n := startNode(t, "--testing")
	host(t, hosted, n.address)
	return payers{t, n, connect(t, n.address)}
}

func (p payers) advance(ms int) {
	check(p.T, errorOnly(shardbus.Ask[any](patience(p.T), p.client.Entity("$node", ""),
		"test_advance", object{"ms": ms, "timeout_ms": 60_000})))
}

func (p payers) pay(id string, amounts ...int) {
	for _, amount := range amounts {
		expect(p.T, p.client.Entity("payer", id), "pay", amount, true)
	}
	p.advance(0)
}

func (p payers) deploy(hosted *shardbus.Type[statementState], id string) shardbus.Ref {
	hosted.Shards = 2
	shardbus.HandleRead(hosted, "get", func(_ context.Context, e *statement, _ any) (string, error) {
		return e.State().Lines, nil
	})
	host(p.T, hosted, p.address)
	p.advance(0)
	return p.client.Entity(hosted.Name, id)
}

func addLine(_ context.Context, e *statement, item paidItem) error {
	e.State().Lines += fmt.Sprint(item.Event.Amount, " ")
	return nil
}

func olderStatement(all ...shardbus.Subscription) *shardbus.Type[statementState] {
	hosted := &shardbus.Type[statementState]{Name: "statement", Persistence: shardbus.PersistState}
	for _, one := range all {
		shardbus.Subscribe(hosted, one, addLine)
	}
	return hosted
}

func TestSubscriberCatchesUpAndGetsNewEventsAndNotices(t *testing.T) {
	const id = "ann\xff"
	var last atomic.Value
	p, hosted := startPayers(t), shardbus.Define[statementState]("statement")
	shardbus.Subscribe(hosted, shardbus.Subscription{Source: "payer"},
		func(ctx context.Context, e *statement, item paidItem) error {
			last.Store(item)
			return addLine(ctx, e, item)
		})
	shardbus.OnNotice(hosted, "payer",
		func(_ context.Context, e *statement, notice shardbus.SubscriptionNotice) error {
			e.State().Lines += fmt.Sprint(notice.Kind == shardbus.NoticeErased, notice.Source == id)
			return nil
		})
	p.pay(id, 1, 2)
	receiver, source := p.deploy(hosted, id), p.client.Entity("payer", id)
	expect(t, receiver, "get", nil, "1 2 ")
	p.pay(id, 3)
	page, err := shardbus.History[payerPaid](patience(t), source, shardbus.HistoryOptions{})
	check(t, err)
	same(t, last.Load().(paidItem), paidItem{CommittedEvent: page[2], Source: id})
	expect(t, source, "erase", nil, true)
	p.advance(0)
	expect(t, receiver, "get", nil, "1 2 3 true true")
	for _, method := range []string{"on_payer_event", "on_payer_notice"} {
		hasCode(t, errorOnly(shardbus.Ask[any](patience(t), receiver, method, 5)),
			shardbus.ErrInvalidArgument)
	}
}

func TestSubscriberThatFailsHoldsUpOnlyThatSource(t *testing.T) {
	var mended atomic.Int64
	failures := map[int]error{13: errors.New("unlucky"), 14: shardbus.Reject("unlucky", nil)}
	p, hosted := startPayers(t), olderStatement()
	shardbus.Subscribe(hosted, shardbus.Subscription{Source: "payer", To: "all"},
		func(ctx context.Context, e *statement, item paidItem) error {
			if err := addLine(ctx, e, item); int64(item.Event.Amount) <= mended.Load() {
				return err
			}
			return failures[item.Event.Amount]
		})
	all := p.deploy(hosted, "all")
	p.pay("fails", 1, 13, 2)
	p.pay("rejects", 14, 3)
	p.pay("unknown", 0, 4)
	p.pay("works", 5)
	expect(t, all, "get", nil, "1 5 ")
	for _, amount := range []int64{13, 14} {
		mended.Store(amount)
		p.advance(600_000)
	}
	expect(t, all, "get", nil, "1 5 13 2 14 3 ")
}

func TestSubscriptionIsDescribedOrRefused(t *testing.T) {
	type of = shardbus.Subscription
	text, err := shardbus.Describe(olderStatement(of{Source: "a", After: "now", Buckets: 4}))
	check(t, err)
	same(t, mentions(string(text), `{"a":{"after":"now","buckets":4,"method":"on_a_event"}}`), true)
	a := of{Source: "a"}
	inMemory, stray, taken, large :=
		olderStatement(a), olderStatement(a), olderStatement(a), olderStatement(a)
	inMemory.Persistence = shardbus.PersistNone
	shardbus.OnNotice(stray, "b", nil)
	idle := func(context.Context, *statement, any) (any, error) { return nil, nil }
	shardbus.Handle(taken, "on_a_event", idle)
	for i := 0; i < 600; i++ {
		shardbus.Handle(large, fmt.Sprintf("m%0120d", i), idle)
	}
	for problem, hosted := range map[string]shardbus.Hosted{
		"no type's name":     olderStatement(of{}),
		`After is "5"`:       olderStatement(of{Source: "a", After: "5"}),
		"Buckets is -1":      olderStatement(of{Source: "a", Buckets: -1}),
		"To is":              olderStatement(of{Source: "a", To: "\xff"}),
		"remove one":         olderStatement(of{Source: "a", To: "x", Buckets: 2}),
		"two handlers":       olderStatement(a, a),
		"not durable":        inMemory,
		`OnNotice names "b"`: stray,
		"rename yours":       taken,
		"fewer methods":      large,
	} {
		failsWith(t, errorOnly(shardbus.Describe(hosted)), problem)
	}
}

func TestSubscriptionRefusesAnOlderNode(t *testing.T) {
	playNode(t, func(address string) {
		_, err := shardbus.StartWorker(patience(t), shardbus.Config{Addresses: []string{address}},
			olderStatement(shardbus.Subscription{Source: "a"}))
		hasCode(t, err, shardbus.ErrVersionMismatch)
	})
}
