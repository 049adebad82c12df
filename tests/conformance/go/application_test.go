// What the scenarios cannot express, against real nodes.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"shardbus"
)

func counters(persistence shardbus.Persistence) entityType {
	t := &shardbus.Type[state]{Name: "t", Shards: 16, Persistence: persistence, SnapshotEvery: 2}
	addState(t)
	addCalls(t)
	addLifecycle(t)
	return t
}

func expectError(t *testing.T, to shardbus.Ref, method string, payload any, code shardbus.Code,
	text string) {
	t.Helper()
	_, err := shardbus.Ask[any](patience(t), to, method, payload)
	var detailed *shardbus.Error
	if !errors.Is(err, code) || !errors.As(err, &detailed) || !strings.Contains(detailed.Text, text) {
		t.Fatalf("%s: got %v, want %v with %q", method, err, code, text)
	}
}

func inParallel(t *testing.T, count int, run func(i int) error) {
	results := make(chan error)
	for i := 0; i < count; i++ {
		go func(i int) { results <- run(i) }(i)
	}
	for i := 0; i < count; i++ {
		if err := <-results; err != nil && !t.Failed() {
			t.Error(err)
		}
	}
}

func TestFailedHandlersCommitNothing(t *testing.T) {
	n, hosted := startNode(t, storeFlag(t)), counters(shardbus.PersistState)
	shardbus.Handle(hosted, "break", func(ctx context.Context, e entity, how string) (any, error) {
		e.State().Total += 100
		must(e.Ref("t", "a").Tell(ctx, "add", 1000))
		if how == "panic" {
			panic("on purpose")
		}
		switch how {
		case "emit":
			_ = e.Emit("an ignored error")
		case "tell":
			_ = e.Ref("t", "a").Tell(ctx, "add", make([]byte, 2<<20))
		case "flood":
			for chunk := make([]byte, 1e6); e.Ref("t", "b").Tell(ctx, "echo", chunk) == nil; {
			}
		case "grow":
			e.State().Blob = make([]byte, 256<<20)
		}
		return nil, nil
	})
	host(t, hosted, n.address)
	a := connect(t, strings.Replace(n.address, "127.0.0.1", "localhost", 1)).Entity("t", "a")
	expect(t, a, "add", 1, 1)
	expectError(t, a, "break", "panic", shardbus.ErrHandlerFailed, "panic: on purpose")
	expectError(t, a, "break", "emit", shardbus.ErrHandlerFailed, "takes a string")
	expectError(t, a, "add", uint64(1<<63), shardbus.ErrDecodeFailed, "does not fit int64")
	expectError(t, a, "break", "tell", shardbus.ErrHandlerFailed, "too_large")
	expectError(t, a, "break", "flood", shardbus.ErrHandlerFailed, "limit 268435456")
	expectError(t, a, "break", "grow", shardbus.ErrHandlerFailed, "limit 268435456")
	expectError(t, a, "add", nil, shardbus.ErrDecodeFailed, "no value")
	expectError(t, a, "add", "text", shardbus.ErrDecodeFailed, "")
	expect(t, a, "add", 1, 2)
}

func TestFailedActivationIsRetried(t *testing.T) {
	n, hosted := startNode(t), counters(shardbus.PersistNone)
	var attempts atomic.Int32
	hosted.RestartOnFailure = true
	hosted.OnActivate = func(context.Context, entity) error {
		if attempts.Add(1) == 1 {
			panic("not yet")
		}
		return nil
	}
	host(t, hosted, n.address)
	a := connect(t, n.address).Entity("t", "a")
	expectError(t, a, "add", 1, shardbus.ErrHandlerFailed, "not yet")
	expect(t, a, "add", 1, 1)
	expectError(t, a, "fail", 1, shardbus.ErrHandlerFailed, "on purpose")
	expect(t, a, "get", nil, 0)
}

func TestDeepCallChainsDoNotStarveEachOther(t *testing.T) {
	n, hosted := startNode(t, "--handoff-timeout=30s"), counters(shardbus.PersistNone)
	shardbus.Handle(hosted, "descend", func(ctx context.Context, e entity, left int) (int, error) {
		if left == 0 {
			return 0, nil
		}
		below, err := shardbus.Ask[int](ctx, e.Ref("t", e.ID()+"."), "descend", left-1)
		return below + 1, err
	})
	host(t, hosted, n.address)
	client, ctx := connect(t, n.address), patience(t)
	expect(t, client.Entity("t", "deep"), "descend", 200, 200)
	inParallel(t, 1100, func(i int) error {
		_, err := shardbus.Ask[int](ctx, client.Entity("t", fmt.Sprint(i)), "descend", 7)
		return err
	})
}

func TestReadsOverlap(t *testing.T) {
	for _, persistence := range []shardbus.Persistence{shardbus.PersistNone, shardbus.PersistState} {
		n, hosted := startNode(t, storeFlag(t)), counters(persistence)
		shardbus.HandleRead(hosted, "own", func(ctx context.Context, e entity, _ any) (int, error) {
			return shardbus.Ask[int](ctx, e.Ref("t", e.ID()), "get", nil)
		})
		host(t, hosted, n.address)
		expect(t, connect(t, n.address).Entity("t", "a"), "own", nil, 0)
	}
}

func TestStopWithLongBacklogLosesNothing(t *testing.T) {
	n, hosted := startNode(t, "--handoff-timeout=30s"), counters(shardbus.PersistNone)
	var fast atomic.Bool
	action(hosted, "next", func(e entity, number int64) error {
		if !fast.Load() {
			time.Sleep(100 * time.Millisecond)
		}
		if e.State().Total == number { // so that disorder shows as well
			e.State().Total++
		}
		return nil
	})
	first, client, ctx := host(t, hosted, n.address), connect(t, n.address), patience(t)
	for i := 0; i < 3*700; i++ {
		check(t, client.Entity("t", fmt.Sprint(i%3)).Tell(ctx, "next", i/3))
	}
	check(t, client.Flush(ctx))
	host(t, hosted, n.address)
	check(t, first.Stop(ctx))
	fast.Store(true)
	for i := 0; i < 3; i++ {
		expect(t, client.Entity("t", fmt.Sprint(i)), "get", nil, 700)
	}
}

func TestStopReportsAnAbandonedHandler(t *testing.T) {
	n, hosted := startNode(t, "--handoff-timeout=500ms"), counters(shardbus.PersistNone)
	events := make(chan bool)
	action(hosted, "hang", func(e entity, _ any) error {
		events <- true
		<-e.Done()
		events <- true
		return nil
	})
	worker := host(t, hosted, n.address)
	check(t, worker.Entity("t", "a").Tell(patience(t), "hang", nil))
	<-events
	if err := worker.Stop(context.Background()); !strings.Contains(fmt.Sprint(err), `t "a"`) {
		t.Error(err)
	}
	<-events
}

func TestLargeStatesFollowAcrossNodes(t *testing.T) {
	// On a busy machine the race detector can stretch the move beyond the default deadline of 10 s.
	flags := []string{"--handoff-timeout=30s", "--leave-timeout=90s", "--failure-timeout=30s"}
	first, hosted := startNode(t, flags...), counters(shardbus.PersistNone)
	leaving := host(t, hosted, first.address)
	second := startNode(t, append(flags, "--seeds="+first.address)...)
	client, ctx := connect(t, first.address, second.address), patience(t)
	each := func(method string, payload any) {
		inParallel(t, 32, func(i int) error {
			ref := client.Entity("t", fmt.Sprint(i)).WithRetry(shardbus.RetryPolicy{})
			_, err := shardbus.Ask[any](ctx, ref, method, payload)
			return err
		})
	}
	each("fill", 1100000)
	digest, err := shardbus.Ask[string](ctx, client.Entity("t", "0"), "digest", nil)
	check(t, err)
	host(t, hosted, second.address)
	each("add", 1)
	first.signal(t, syscall.SIGTERM)
	each("add", 1)
	check(t, first.process.Wait())
	check(t, leaving.Stop(ctx))
	for i := 0; i < 32; i++ {
		expect(t, client.Entity("t", fmt.Sprint(i)), "get", nil, 2)
		expect(t, client.Entity("t", fmt.Sprint(i)), "digest", nil, digest)
	}
}

func TestUpgrades(t *testing.T) {
	n, hosted := startNode(t, storeFlag(t)), counters(shardbus.PersistEvents)
	worker, a := host(t, hosted, n.address), connect(t, n.address).Entity("t", "a")
	for total := 1; total <= 3; total++ { // a snapshot and one event
		expect(t, a, "add", 1, total)
	}
	check(t, worker.Stop(patience(t)))
	hosted.Version = 2
	worker = host(t, hosted, n.address)
	expectError(t, a, "get", nil, shardbus.ErrRecoveryFailed, "UpgradeState")
	check(t, worker.Stop(patience(t)))
	hosted.UpgradeState = func(_ int, decode func(any) error) (any, error) {
		var old state
		err := decode(&old)
		return state{Total: 100 * old.Total}, err
	}
	hosted.UpgradeEvent = func(int, func(any) error) (any, error) { return event{Add: 10}, nil }
	host(t, hosted, n.address)
	expect(t, a, "get", nil, 210)
}

func TestTellsFromEntitiesRespectASlowReceiver(t *testing.T) {
	n, hosted := startNode(t), counters(shardbus.PersistNone)
	hosted.MailboxMessages = 20
	action(hosted, "slowly", func(e entity, _ any) error {
		if e.State().Total++; e.State().Total%50 == 0 {
			time.Sleep(time.Millisecond)
		}
		return nil
	})
	shardbus.Handle(hosted, "flood", func(ctx context.Context, e entity, n int) (_ any, err error) {
		for ; n > 0 && err == nil; n-- {
			err = e.Ref("t", "sink").Tell(ctx, "slowly", nil)
		}
		return nil, err
	})
	worker, client := host(t, hosted, n.address), connect(t, n.address)
	expect(t, client.Entity("t", "source"), "flood", 6000, struct{}{})
	check(t, worker.Flush(patience(t)))
	expect(t, client.Entity("t", "sink").WithRetry(shardbus.RetryPolicy{}), "get", nil, 6000)
}

func TestSilentNodeEndsTheSession(t *testing.T) {
	n := startNode(t, "--ping-interval=250ms")
	client, ctx := connect(t, n.address), patience(t)
	echo := client.Entity("echo", "e")
	n.signal(t, syscall.SIGSTOP)
	_, err := syscall.Wait4(n.process.Process.Pid, nil, syscall.WUNTRACED, nil)
	check(t, err)
	check(t, echo.Tell(ctx, "echo", nil))
	expectError(t, echo, "echo", 1, shardbus.ErrUnknownOutcome, "silent")
	var lost *shardbus.UndeliveredError
	if err := client.Flush(ctx); !errors.As(err, &lost) || lost.Count != 1 {
		t.Error(err)
	}
	n.signal(t, syscall.SIGCONT)
	expect(t, echo, "echo", 1, 1)
}

func TestCloseReleasesEverything(t *testing.T) {
	n, ctx := startNode(t), patience(t)
	usage := func() int {
		files, _ := os.ReadDir("/proc/self/fd")
		return len(files) + runtime.NumGoroutine()
	}
	before := usage()
	for i := 0; i < 50; i++ {
		client := connect(t, n.address)
		check(t, client.Close(ctx))
		expectError(t, client.Entity("echo", "e"), "echo", nil, shardbus.ErrStopped, "")
	}
	if after := usage(); after >= before+25 {
		t.Errorf("descriptors and goroutines grew from %d to %d", before, after)
	}
}

func TestComputingHandlersDoNotDelayPings(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	n, hosted := startNode(t, "--ping-interval=750ms"), counters(shardbus.PersistNone)
	action(hosted, "spin", func(e entity, _ any) error {
		for began := time.Now(); time.Since(began) < 25*time.Millisecond; {
			e.State().Total = 1
		}
		return nil
	})
	host(t, hosted, n.address)
	client, ctx := connect(t, n.address), patience(t)
	for i := 0; i < 600; i++ {
		check(t, client.Entity("t", fmt.Sprint(i)).Tell(ctx, "spin", nil))
	}
	for i := 0; i < 600; i++ {
		expect(t, client.Entity("t", fmt.Sprint(i)), "get", nil, 1)
	}
}

func TestATypeWithoutStateLosesNone(t *testing.T) {
	n, hosted := startNode(t), &shardbus.Type[struct{}]{Name: "t"}
	shardbus.Handle(hosted, "one",
		func(context.Context, *shardbus.Entity[struct{}], any) (int, error) { return 1, nil })
	worker := host(t, hosted, n.address)
	expect(t, worker.Entity("t", "a"), "one", nil, 1)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	check(t, worker.RunUntilSignal(ended, time.Minute))
	check(t, worker.RunUntilSignal(context.Background(), time.Minute)) // it has stopped
}
