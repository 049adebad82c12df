package main

import (
	"context"
	"fmt"
	"testing"

	"shardbus"
)

func TestEnqueueIsAnAskOfTheReservedType(t *testing.T) {
	var ref shardbus.Ref
	n := playNode(t, func(address string) { ref = connect(t, address).Entity("t", "a") }, "enqueue")
	same(t, mentions(n.hello["features"], "enqueue"), true)
	ref = ref.WithOperation("once").WithRetry(shardbus.RetryPolicy{})
	ctx, cancel := context.WithCancel(patience(t))
	result := later(func() error { return ref.Enqueue(ctx, "add", "x") })
	n.refuse(shardbus.ErrUnknownOutcome, nil)
	question := n.next(kindAsk)
	same(t, mentions(string(question[11].([]byte)), "$enqueue"), true)
	n.answer(question, true)
	ask := n.next(kindAsk)
	same(t, fmt.Sprintf("%s", ask[3:6]), "[$enqueue a add]")
	same(t, fmt.Sprint(ask[10]), fmt.Sprint(object{"$repeat": true, "op": []byte("once")}))
	same(t, string(ask[11].([]byte)), string(packed([]any{"t", packed("x")})))
	cancel()
	same(t, n.next(kindWithdraw)[3].(string), "$enqueue")
	hasCode(t, <-result, shardbus.ErrUnknownOutcome)
}

func TestEnqueueAtAnOlderNodeIsNotRetried(t *testing.T) {
	n, ref := scriptedClient(t)
	ref = ref.WithRetry(shardbus.RetryPolicy{})
	result := later(func() error { return ref.Enqueue(patience(t), "add", 1) })
	n.refuse(shardbus.ErrNoSuchType, nil)
	hasCode(t, <-result, shardbus.ErrVersionMismatch)
}

func TestEnqueueChecksItsArguments(t *testing.T) {
	n := listen(t)
	client, ref := clientOf(t, ampleCredit, n)
	for _, bad := range []shardbus.Ref{{}, client.Entity("", "a")} {
		hasCode(t, bad.Enqueue(patience(t), "add", 1), shardbus.ErrInvalidArgument)
	}
	fitsOnlyAnAsk := make([]byte, 1044480-5)
	hasCode(t, ref.Enqueue(patience(t), "add", fitsOnlyAnAsk), shardbus.ErrTooLarge)
	n.hasCalls()
}

func TestEnqueueWaitsForAWorkerAndKeepsItsOrder(t *testing.T) {
	n, hosted := startNode(t, storeFlag(t)), counters(shardbus.PersistState)
	seen := make(chan int, 16)
	action(hosted, "note", func(_ entity, value int) error { seen <- value; return nil })
	shardbus.Handle(hosted, "own", func(ctx context.Context, e entity, value int) (any, error) {
		return nil, e.Ref("t", e.ID()).Enqueue(ctx, "note", value)
	})
	a := connect(t, n.address).Entity("t", "a")
	during(t, n, hosted, func() { expect(t, a, "add", 1, 1) })
	for _, value := range []int{0, 1, 1, 2} {
		check(t, a.WithOperation(fmt.Sprint(value)).Enqueue(patience(t), "note", value))
	}
	host(t, hosted, n.address)
	expect(t, a, "own", 3, nothing)
	for want := 0; want <= 3; want++ {
		same(t, <-seen, want)
	}
}
