// Slots, runs and the time to retry: lib/wire/SLOTS.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"shardbus"
)

// rig hosts a durable type whose methods do what their payload says.
type rig struct {
	*scriptedNode
	started, gate chan bool
	rest          atomic.Bool
}

func newRig(t *testing.T, features ...string) *rig {
	s := &rig{started: make(chan bool, 100), gate: make(chan bool)}
	hosted := purses[bare](shardbus.PersistState, 0)
	hosted.Name, hosted.Cancellable = "t", []string{"write"}
	shardbus.Handle(hosted, "write", s.perform)
	shardbus.HandleRead(hosted, "read", s.perform)
	s.scriptedNode = playNode(t, func(address string) { host(t, hosted, address) }, features...)
	return s
}

func (s *rig) perform(ctx context.Context, e purseEntity, action string) (int, error) {
	switch action {
	case "add":
		e.State().Total++
	case "reject":
		return 0, errNo
	case "fail":
		return 0, errors.New("failed on purpose")
	case "exit":
		runtime.Goexit()
	case "ask":
		return shardbus.Ask[int](ctx, e.Ref("t", "other"), "read", "get")
	case "wait":
		s.started <- true
		<-s.gate
	case "spin":
		for s.started <- true; !s.rest.Load(); {
		}
	}
	return e.State().Total, ctx.Err()
}

// runOf activates an entity in the turn `first`, and has one more turn for each action.
func runOf(first int, actions ...string) []any {
	id, nothingStored := fmt.Sprint(first), packed([]any{0, 0, 1, nil, []any{}})
	turns := []any{[]any{kindActivate, 0, nil, first, first, "t", id, nothingStored}}
	for i, action := range actions {
		turn, method := first+1+i, "write"
		if action == "get" {
			method = "read"
		}
		turns = append(turns, []any{kindInvoke, 0, nil, turn, first, "t", id, false,
			[]any{[]any{turn, method, 0, nil, packed(action)}}})
	}
	return turns
}

func recall(turn int) any { return []any{kindAbort, 0, nil, turn, true} }

func TestSlotsAndTimesAreReportedOnlyWithTheFeature(t *testing.T) {
	for extra, feature := range []string{"views", "slots"} {
		s := newRig(t, feature)
		same(t, mentions(s.hello["features"], "slots"), true)
		same(t, fmt.Sprint(s.hello["process"].(object)["slots"]),
			fmt.Sprint([]int{runtime.GOMAXPROCS(0)}))
		s.send(runOf(1, "ask")...)
		s.send([]any{kindReply, 0, s.next(kindAsk)[2], packed(7)})
		same(t, s.outcomes(2), "[1:0: 2:0:7]")
		same(t, len(s.reports[1]), 3+extra)
		same(t, len(s.releases) > 0, feature == "slots")
	}
}

func TestSlotsRunCallsWithTheirOwnOutcomes(t *testing.T) {
	for action, answer := range map[string]string{"exit": "",
		"fail": fmt.Sprint("error", uint16(shardbus.ErrHandlerFailed))} {
		s := newRig(t, "slots")
		s.send(runOf(1, "add", "reject", "get", "add", action, "add")...)
		same(t, s.outcomes(7), "[1:0: 2:0:1 3:0:error26 4:0:1 5:0:2 6:1:"+answer+" 7:2:]")
		s.send(runOf(8, "add")...)
		same(t, mentions(s.outcomes(9), "9:0:1"), true)
	}
}

func TestSlotsRecallOnlyWhatHasNotStarted(t *testing.T) {
	s := newRig(t, "slots")
	s.send(runOf(1, "add", "wait", "get", "add", "add")...)
	same(t, s.outcomes(2), "[1:0: 2:0:1]")
	<-s.started
	s.send(recall(6), recall(5), recall(4), recall(3))
	s.sync()
	close(s.gate)
	same(t, s.outcomes(6), "[1:0: 2:0:1 3:0:1 4:4: 5:4: 6:4:]")
	s.send(append(runOf(7, "add"), recall(8), recall(7))...)
	same(t, mentions(s.outcomes(8), "7:4: 8:4:]"), true)
}

func TestSlotsReportACancelledHandlerOnlyWhenItReturns(t *testing.T) {
	s := newRig(t, "slots")
	s.send(runOf(1, "add", "wait", "add", "add")...)
	<-s.started
	s.send([]any{kindAbort, 0, nil, 3}, []any{kindAbort, 0, nil, 4})
	s.sync()
	same(t, s.outcomes(2), "[1:0: 2:0:1]")
	close(s.gate)
	same(t, s.outcomes(5), "[1:0: 2:0:1 3:0:error45 4:4: 5:0:2]")
}

func TestSlotsLetNoTurnWaitForAQuickMethodThatBlocks(t *testing.T) {
	s, actions := newRig(t, "slots"), make([]string, 200)
	s.send(runOf(1, actions...)...)
	s.outcomes(201)
	s.send(append(runOf(300, "add", "wait"), runOf(400, "add", "add", "add")...)...)
	same(t, mentions(s.outcomes(207), "301:0:1", "403:0:3"), true)
	s.awaitRelease(302)
	close(s.gate)
}

func TestSlotsAreHeldByAComputingHandlerButNotForGood(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	s := newRig(t, "slots")
	defer s.rest.Store(true)
	s.send(runOf(1, "spin")...)
	same(t, s.awaitRelease(2) >= 1e6, true)
}

func TestSlotsDoNotLimitHandlersThatWaitForEachOther(t *testing.T) {
	const count = 2000
	var hooks, writes, reads sync.WaitGroup
	meet := func(all *sync.WaitGroup) func(context.Context, entity, any) (any, error) {
		all.Add(count)
		return func(context.Context, entity, any) (any, error) { all.Done(); all.Wait(); return 0, nil }
	}
	n, hosted, inHook := startNode(t), counters(shardbus.PersistNone), meet(&hooks)
	hosted.MailboxMessages = 2 * count
	hosted.OnActivate = func(ctx context.Context, e entity) error {
		_, err := inHook(ctx, e, nil)
		return err
	}
	shardbus.Handle(hosted, "write", meet(&writes))
	shardbus.HandleRead(hosted, "read", meet(&reads))
	reads.Add(50 - count)
	host(t, hosted, n.address)
	client, ctx := connect(t, n.address), patience(t)
	for i := 0; i < count; i++ {
		check(t, client.Entity("t", fmt.Sprint(i)).Tell(ctx, "write", nil))
	}
	inParallel(t, 50, func(int) error {
		_, err := shardbus.Ask[any](ctx, client.Entity("t", "0"), "read", nil)
		return err
	})
}
