// The acknowledged close of lib/wire/CLOSE.md, against scripted nodes.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	zmq "github.com/pebbe/zmq4"

	"shardbus"
)

func later(run func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- run() }()
	return result
}

func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func hasCode(t *testing.T, err error, code shardbus.Code) {
	t.Helper()
	if !errors.Is(err, code) {
		t.Errorf("got %v, want %v", err, code)
	}
}

func (n *scriptedNode) say(kind int) { n.send([]any{kind, 0, nil}) }

func (n *scriptedNode) answer(ask []any, value any) {
	n.send([]any{kindReply, 0, ask[2], packed(value)})
}

func (n *scriptedNode) accept(credit int) {
	n.hello = n.next(kindHello)[3].(object)
	n.welcome(credit, "close")
}

func (n *scriptedNode) drain() {
	n.say(kindDrain)
	n.next(kindFin)
}

func (n *scriptedNode) finish() {
	n.say(kindDone)
	n.next(kindGoodbye)
}

func (n *scriptedNode) confirm() {
	n.next(kindPing)
	n.say(kindPong)
}

func (n *scriptedNode) die() { check(n.T, n.socket.Close()) }

// inOrderOfHello waits until one of the nodes has input, and returns that one first.
func inOrderOfHello(a, b *scriptedNode) (first, second *scriptedNode) {
	poller := zmq.NewPoller()
	poller.Add(a.socket, zmq.POLLIN)
	poller.Add(b.socket, zmq.POLLIN)
	ready, err := poller.Poll(time.Minute)
	if must(err); len(ready) > 0 && ready[0].Socket == b.socket {
		return b, a
	}
	return a, b
}

var notReady = []any{kindReject, 0, nil,
	object{"code": uint16(shardbus.ErrNotReady), "retry_after_ms": 3_600_000}}

// rejectUntilHelloAt plays a leaving node, which may answer before the other one.
func (n *scriptedNode) rejectUntilHelloAt(other *scriptedNode) {
	for first, _ := inOrderOfHello(other, n); first == n; first, _ = inOrderOfHello(other, n) {
		parts, err := n.socket.RecvMessageBytes(0)
		if must(err); !bytes.Equal(parts[0], n.peer) {
			_, err = n.socket.SendMessage(parts[0], packed(notReady))
			must(err)
		}
	}
}

// refusing keeps a port to itself without listening on it.
func refusing(t *testing.T) *scriptedNode {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	check(t, err)
	t.Cleanup(func() { _ = syscall.Close(socket) })
	check(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := syscall.Getsockname(socket)
	check(t, err)
	return &scriptedNode{address: fmt.Sprint("127.0.0.1:", bound.(*syscall.SockaddrInet4).Port)}
}

func (n *scriptedNode) hasCalls(methods ...string) {
	n.Helper()
	n.sync()
	same(n.T, fmt.Sprint(n.calls), fmt.Sprint(methods))
}

func tell(t *testing.T, to shardbus.Ref, methods ...string) {
	for _, method := range methods {
		check(t, to.Tell(patience(t), method, nil))
	}
}

// clientOf has a session with the first node, which grants that much credit.
func clientOf(t *testing.T, credit int, nodes ...*scriptedNode) (*shardbus.Client, shardbus.Ref) {
	var config shardbus.Config
	for _, n := range nodes {
		config.Addresses = append(config.Addresses, n.address)
	}
	accepted := later(func() error { nodes[0].accept(credit); return nil })
	client, err := shardbus.Connect(patience(t), config)
	check(t, err)
	<-accepted
	t.Cleanup(func() { _ = client.Close(ended()) })
	return client, client.Entity("t", "a")
}

func TestClosingHoldsNewCallsUntilFinAck(t *testing.T) {
	a, b := listen(t), listen(t)
	client, ref := clientOf(t, 2, a, b)
	same(t, fmt.Sprint(a.hello["addresses"]), "2")
	same(t, mentions(a.hello["features"], "close"), true)
	result := askLater(t, ref)
	long := a.next(kindAsk)
	tell(t, ref, "sent", "without credit")
	a.drain()
	a.send([]any{kindCredit, 0, nil, ampleCredit, 1 << 30})
	b.accept(ampleCredit)
	same(t, number(b.hello["sender"]), number(a.hello["sender"]))
	tell(t, ref, "held")
	a.hasCalls("add", "sent")
	b.hasCalls()
	a.say(kindFinAck)
	b.confirm()
	b.hasCalls("without credit", "held")
	check(t, client.Flush(patience(t)))
	a.answer(long, 1)
	same(t, <-result, nil)
	a.finish()
}

func TestClosingConfirmsTellsWithoutANextNode(t *testing.T) {
	a := listen(t)
	client, ref := clientOf(t, ampleCredit, a, listen(t))
	tell(t, ref, "sent")
	a.drain()
	a.say(kindFinAck)
	check(t, client.Close(patience(t)))
	a.next(kindGoodbye)
}

func TestClosingSendsHeldTellsBeforeCloseReturns(t *testing.T) {
	a, b, ctx := listen(t), listen(t), patience(t)
	client, ref := clientOf(t, ampleCredit, a, b)
	result := askLater(t, ref)
	a.next(kindAsk)
	a.drain()
	tell(t, ref, "held")
	closed := later(func() error { return client.Close(ctx) })
	a.say(kindFinAck)
	b.accept(ampleCredit)
	b.next(kindTell)
	b.confirm()
	check(t, <-closed)
	same(t, (<-result).Code, shardbus.ErrUnknownOutcome)
	a.next(kindGoodbye)
	b.next(kindGoodbye)
}

func TestClosingNodeThatDiesFailsOnlyItsOwnCalls(t *testing.T) {
	for _, acknowledged := range []bool{false, true} {
		a, b := listen(t), listen(t)
		client, ref := clientOf(t, ampleCredit, a, b)
		old := askLater(t, ref)
		a.next(kindAsk)
		tell(t, ref, "sent")
		a.drain()
		b.accept(ampleCredit)
		tell(t, ref, "held")
		fresh := askLater(t, ref)
		if acknowledged {
			a.say(kindFinAck)
		} else {
			a.die()
		}
		ask := b.next(kindAsk)
		if acknowledged {
			a.die()
		}
		same(t, (<-old).Code, shardbus.ErrUnknownOutcome)
		b.answer(ask, 1)
		same(t, <-fresh, nil)
		if err := client.Flush(patience(t)); acknowledged {
			check(t, err)
		} else {
			failsWith(t, err, "1 tells", "unknown_outcome")
		}
	}
}

func TestClosingWaitsForEachOfTwoDrainingNodes(t *testing.T) {
	a, b, c := listen(t), listen(t), listen(t)
	_, ref := clientOf(t, ampleCredit, a, b, c)
	tell(t, ref, "sent")
	a.drain()
	tell(t, ref, "held")
	b, c = inOrderOfHello(b, c)
	b.accept(ampleCredit)
	b.drain()
	b.say(kindFinAck)
	b.say(kindFinAck) // a repeat does not count for the other node
	b.finish()
	a.rejectUntilHelloAt(c)
	c.accept(ampleCredit)
	c.hasCalls()
	a.say(kindFinAck)
	same(t, c.next(kindTell)[5].(string), "held")
}

func TestClosingPassesNodesThatAreDownOrRejectOrDie(t *testing.T) {
	a, rejecting, dying := listen(t), listen(t), listen(t)
	client, ref := clientOf(t, ampleCredit, a, refusing(t), rejecting, dying)
	tell(t, ref, "sent")
	a.drain()
	rejecting, dying = inOrderOfHello(rejecting, dying)
	rejecting.next(kindHello)
	rejecting.send(notReady)
	dying.accept(ampleCredit)
	dying.hasCalls()
	dying.die()
	a.rejectUntilHelloAt(rejecting)
	rejecting.accept(ampleCredit)
	a.say(kindFinAck)
	check(t, client.Flush(patience(t)))
}

func TestClosingReportsARejectionFromAnUnfinishedRound(t *testing.T) {
	rejecting, silent := listen(t), listen(t)
	rejected := later(func() error {
		rejecting.next(kindHello)
		rejecting.send(notReady)
		return nil
	})
	// It ends before the silent node is given up, which takes three seconds.
	ctx, cancel := context.WithTimeout(context.Background(), 2900*time.Millisecond)
	defer cancel()
	_, err := shardbus.Connect(ctx,
		shardbus.Config{Addresses: []string{rejecting.address, silent.address}})
	<-rejected
	hasCode(t, err, shardbus.ErrNotReady)
}

func TestClosingFindsTheKeyOfTheNextNode(t *testing.T) {
	folder := t.TempDir()
	newKey := func(file string) string {
		public, secret, err := zmq.NewCurveKeypair()
		check(t, err)
		text := fmt.Sprintf("curve\n    public-key = %q\n", public)
		if mentions(file, "secret") {
			text += fmt.Sprintf("    secret-key = %q\n", secret)
		}
		check(t, os.WriteFile(folder+file, []byte(text), 0o600))
		return secret
	}
	newKey("/own.key_secret")
	a, b := listenWithKey(t, newKey("/a.key")), listenWithKey(t, newKey("/b.key"))
	accepted := later(func() error { a.accept(ampleCredit); return nil })
	client, err := shardbus.Connect(patience(t), shardbus.Config{ServerKey: folder,
		ClientKey: folder + "/own.key_secret", Addresses: []string{a.address, b.address}})
	check(t, err)
	<-accepted
	a.drain()
	result := askLater(t, client.Entity("t", "a"))
	a.say(kindFinAck)
	b.accept(ampleCredit)
	b.reply(1)
	same(t, <-result, nil)
	a.finish()
	check(t, client.Close(patience(t)))
}

func TestClosingWithdrawsAnAskFromItsOwnNode(t *testing.T) {
	a, b := listen(t), listen(t)
	_, ref := clientOf(t, ampleCredit, a, b)
	ctx, cancel := context.WithCancel(patience(t))
	result := later(func() error { _, err := shardbus.Ask[any](ctx, ref, "add", 1); return err })
	ask := a.next(kindAsk)
	a.drain()
	b.accept(ampleCredit)
	b.sync()
	cancel()
	same(t, number(a.next(kindWithdraw)[2]), number(ask[2]))
	hasCode(t, <-result, shardbus.ErrUnknownOutcome)
}

func TestClosingMovesAWatchWithItsCursor(t *testing.T) {
	a, b := listen(t), listen(t)
	_, ref := clientOf(t, ampleCredit, a, b)
	watch := shardbus.Watch[int](patience(t), ref, "get", nil)
	found := later(func() error { watch.Next(); return watch.Err() })
	ask := a.next(kindAsk)
	a.drain()
	a.answer(ask, []any{[]byte("cursor"), nil})
	a.say(kindFinAck)
	b.accept(ampleCredit)
	ask = b.next(kindAsk)
	same(t, mentions(string(ask[11].([]byte)), "cursor"), true)
	b.answer(ask, []any{[]byte("next"), packed(7)})
	check(t, <-found)
	same(t, watch.Value(), 7)
}

// workerOf has a session with a, and tries b next. Its entities report their Done channels.
func workerOf(t *testing.T) (w *shardbus.Worker, a, b *scriptedNode, done chan (<-chan struct{})) {
	hosted, done := counters(shardbus.PersistNone), make(chan (<-chan struct{}), 2)
	hosted.OnActivate = func(_ context.Context, e entity) error { done <- e.Done(); return nil }
	a, b = listen(t), listen(t)
	config := shardbus.Config{Addresses: []string{a.address, b.address}}
	accepted := later(func() error {
		a, b = inOrderOfHello(a, b) // a worker starts at a random address
		a.accept(ampleCredit)
		return nil
	})
	w, err := shardbus.StartWorker(patience(t), config, hosted)
	check(t, err)
	check(t, <-accepted)
	t.Cleanup(func() { _ = w.Stop(ended()) })
	return w, a, b, done
}

func (n *scriptedNode) runsATurn() {
	n.Helper()
	n.send([]any{kindInvoke, 0, nil, 1, 1, "t", "a", false,
		[]any{[]any{1, "add", 0, nil, packed(5)}}})
	same(n.T, n.outcomes(1), "[1:0:5]")
}

func TestClosingWorkerServesItsNextNodeBeforeFinAck(t *testing.T) {
	worker, a, b, done := workerOf(t)
	same(t, mentions(a.hello["features"], "close"), true)
	a.runsATurn()
	result := askLater(t, worker.Entity("t", "b"))
	long := a.next(kindAsk)
	a.drain()
	<-<-done
	tell(t, worker.Entity("t", "b"), "held")
	b.accept(ampleCredit)
	b.runsATurn()
	b.hasCalls()
	a.say(kindFinAck)
	b.next(kindTell)
	a.answer(long, 1)
	same(t, <-result, nil)
	a.finish()
}

func TestClosingCompletesTheHandoffOfAStoppingWorker(t *testing.T) {
	worker, a, _, _ := workerOf(t)
	tell(t, worker.Entity("t", "b"), "sent")
	stopped := later(func() error { return worker.Stop(patience(t)) })
	a.next(kindOffer)
	a.drain()
	a.say(kindFinAck)
	check(t, <-stopped)
	a.next(kindGoodbye)
}

func TestClosingWorkerThatStopsHandsOffAtItsNextNodeToo(t *testing.T) {
	worker, a, b, _ := workerOf(t)
	a.drain()
	a.say(kindFinAck)
	b.next(kindHello)
	stopped := later(func() error { return worker.Stop(patience(t)) })
	a.finish()
	b.welcome(ampleCredit, "close")
	b.next(kindOffer)
	b.runsATurn()
	b.say(kindGoodbye)
	check(t, <-stopped)
}

func TestClosingWorkerThatStopsReconnectsForItsUnsentTells(t *testing.T) {
	worker, a, b, _ := workerOf(t)
	tell(t, worker.Entity("t", "b"), "sent")
	stopped := later(func() error { return worker.Stop(patience(t)) })
	a.next(kindOffer)
	a.drain()
	tell(t, worker.Entity("t", "b"), "held")
	b.accept(ampleCredit)
	b.next(kindOffer)
	a.say(kindFinAck)
	b.next(kindTell)
	b.confirm()
	same(t, fmt.Sprint(b.hello["types"]), "[]")
	check(t, <-stopped)
}
