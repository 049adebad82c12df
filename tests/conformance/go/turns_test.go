// A turn owns its changes. The tests play a handler's goroutine with what the handler left them.
package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"shardbus"
)

// purse has an X to vary what the state holds besides.
type purse[X any] struct {
	Total   int
	Padding string
	Extra   X
}

type (
	bare   struct{}
	locked struct {
		Lock *sync.Mutex `msgpack:"-"`
	}
	cached struct {
		Hits int `msgpack:"-"`
	}
	purseEntity = *shardbus.Entity[purse[bare]]
)

const pastTheSample = 20

var errNo = shardbus.Reject("no", nil)

func purses[X any](persistence shardbus.Persistence, padding int) *shardbus.Type[purse[X]] {
	hosted := &shardbus.Type[purse[X]]{Persistence: persistence,
		New: func(string) purse[X] { return purse[X]{Padding: strings.Repeat("x", padding)} }}
	shardbus.Apply(hosted, func(p *purse[X], amount int) { p.Total += amount })
	return hosted
}

// eachPurse runs a test for both persistences, with a total of 10 and the first calls behind it.
func eachPurse[X any](t *testing.T, n node, padding int, run func(*harness[purse[X]], bool)) {
	for _, how := range []shardbus.Persistence{shardbus.PersistState, shardbus.PersistEvents} {
		t.Run(fmt.Sprintf("%T_%d_%d", *new(X), how, padding), func(t *testing.T) {
			s := newHarness(t, n, purses[X](how, padding))
			for i := 0; i < pastTheSample; i++ {
				s.read()
				s.emit(0)
			}
			s.emit(10)
			run(s, how == shardbus.PersistEvents)
		})
	}
}

// leak returns what a goroutine of a handler with that result would hold.
func (s *harness[S]) leak(method string, result error) (entity *shardbus.Entity[S], state *S) {
	s.Helper()
	err := s.call(method, func(_ context.Context, e *shardbus.Entity[S]) error {
		entity, state = e, e.State()
		return result
	})
	same(s.T, err == nil, result == nil)
	return entity, state
}

func TestTurnsThatWereUndoneSendAndStoreNothingLater(t *testing.T) {
	eachPurse(t, startNode(t, storeFlag(t)), 0, func(s *harness[purse[bare]], _ bool) {
		for _, method := range []string{"write", "read"} {
			for _, result := range []error{errNo, shardbus.ErrCancelled, errors.New("failed")} {
				e, state := s.leak(method, result)
				s.write(func(*purse[bare]) { state.Total++; e.State().Total++ })
				failsWith(s.T, e.Ref("echo", "e").Tell(patience(t), "echo", 1), "stale_owner")
				_, err := shardbus.Ask[int](patience(t), e.Ref("echo", "e"), "echo", 1)
				failsWith(s.T, err, "stale_owner")
				same(s.T, s.read().Total, 10)
			}
		}
		same(s.T, s.recovered().Total, 10)
	})
}

func TestTurnsThatRejectLoseTheirHoldOnAStateWithUnsavedFields(t *testing.T) {
	n := startNode(t, storeFlag(t))
	for _, padding := range []int{0, 5000} {
		eachPurse(t, n, padding, func(s *harness[purse[cached]], _ bool) {
			s.write(func(p *purse[cached]) { p.Extra.Hits = 1 })
			_, state := s.leak("write", errNo)
			same(s.T, state.Extra.Hits, 1)
			state.Total++
			s.emit(5)
			_, state = s.leak("write", errNo)
			s.write(func(*purse[cached]) { state.Total++ })
			same(s.T, s.read().Total, 15)
			same(s.T, s.recovered().Total, 15)
		})
	}
	eachPurse(t, n, 0, func(s *harness[purse[locked]], _ bool) {
		e, _ := s.leak("write", errNo)
		failsWith(s.T, s.with("write", func(*purse[locked]) { e.State().Total++ }), "goroutine")
		same(s.T, s.read().Total, 10)
	})
	eachPurse(t, n, 0, func(s *harness[purse[*guarded]], _ bool) {
		e, state := s.leak("write", errNo)
		s.write(func(*purse[*guarded]) { state.Total++; e.State().Total++ })
		same(s.T, s.read().Total, 10)
	})
}

type guarded struct {
	sync.Mutex `msgpack:"-"`
}

func isActive[S any](e *shardbus.Entity[S]) bool {
	select {
	case <-e.Done():
		return false
	default:
		return true
	}
}

func TestTurnsThatRefuseAreRebuiltOnlyAfterAChange(t *testing.T) {
	n := startNode(t, storeFlag(t))
	for _, padding := range []int{0, 5000} {
		eachPurse(t, n, padding, func(s *harness[purse[bare]], _ bool) {
			for _, result := range []error{errNo, shardbus.ErrInvalidArgument} {
				e, _ := s.leak("write", result)
				s.emit(0)
				s.emit(0)
				same(s.T, isActive(e), true)
			}
			failsWith(s.T, s.call("write", func(_ context.Context, e purseEntity) error {
				e.State().Total -= 100
				return errNo
			}), "rejected")
			s.emit(1)
			same(s.T, s.read().Total, 11)
		})
		eachPurse(t, n, padding, func(s *harness[purse[cached]], _ bool) {
			s.write(func(p *purse[cached]) { p.Extra.Hits = 1 })
			s.leak("write", errNo)
			same(s.T, s.read().Extra.Hits, 1)
			s.leak("write", shardbus.ErrInvalidArgument)
			same(s.T, s.read().Extra.Hits, 0)
		})
	}
}

func TestTurnsShowNoLateChangeThatIsNotCommitted(t *testing.T) {
	n := startNode(t, storeFlag(t))
	eachPurse(t, n, 0, func(s *harness[purse[bare]], events bool) {
		e, _ := s.leak("write", nil)
		same(s.T, e.State().Total, 10)
		e.State().Total++
		same(s.T, s.read().Total, 10)
		s.logged(1, "write", "State after")
		want := 10
		for _, show := range []func(){
			func() { same(s.T, s.read().Total, want) },
			func() { s.leak("read", errors.New("failed")) },
			func() { same(s.T, e.Ref("echo", "e").Tell(patience(t), "echo", 1) != nil, events) },
		} {
			var state *purse[bare]
			e, state = s.leak("write", nil)
			if state.Total++; !events {
				want++
			}
			show()
			same(s.T, s.recovered().Total, want)
		}
	})
	hosted := purses[bare](shardbus.PersistEvents, 5000)
	hosted.SnapshotEvery = 1
	s := newHarness(t, n, hosted)
	_, state := s.leak("write", nil)
	state.Total = 100
	s.emit(1)
	same(t, s.recovered().Total, 1)
}

func TestTurnsThatChangeWhatIsNotStoredAreNamed(t *testing.T) {
	for _, flag := range []string{"--testing", storeFlag(t)} {
		n := startNode(t, flag)
		for _, fault := range []string{"read", "no event", "before", "after", "in Apply"} {
			hosted, method, calls := purses[bare](shardbus.PersistEvents, 0), "write", 0
			if fault == "read" {
				hosted.Persistence, method = shardbus.PersistState, "read"
			} else if fault == "in Apply" {
				shardbus.Apply(hosted, func(p *purse[bare], _ int) { calls++; p.Total = calls })
			}
			s := newHarness(t, n, hosted)
			for range []int{1, 2} {
				err := s.call(method, func(_ context.Context, e purseEntity) error {
					if fault == "after" || fault == "in Apply" {
						must(e.Emit(1))
					}
					if fault != "in Apply" {
						e.State().Total++
					}
					if fault == "before" {
						must(e.Emit(1))
					}
					return nil
				})
				if flag == "--testing" {
					failsWith(t, err, method, ".Total")
				} else {
					check(t, err)
				}
			}
			s.logged(1, method, ".Total")
		}
	}
}

func TestTurnsAreCheckedWithoutSnapshots(t *testing.T) {
	hosted := purses[cached](shardbus.PersistEvents, 0)
	hosted.SnapshotEvery = -1
	s := newHarness(t, startNode(t, "--testing"), hosted)
	for _, before := range []int{0, 1} {
		failsWith(t, s.call("write", func(_ context.Context, e *shardbus.Entity[purse[cached]]) error {
			e.State().Total += before
			err := e.Emit(1)
			e.State().Total += 1 - before
			return err
		}), "write", ".Total")
	}
}

// unordered has other bytes at each save.
type unordered map[rune]bool

func (u unordered) MarshalText() (text []byte, _ error) {
	for letter := range u {
		text = append(text, byte(letter))
	}
	return text, nil
}

func (u *unordered) UnmarshalText(text []byte) error {
	*u = unordered{}
	for _, letter := range string(text) {
		(*u)[letter] = true
	}
	return nil
}

func TestTurnsOfCorrectTypesAreNotReported(t *testing.T) {
	n := startNode(t, "--testing")
	letters := &shardbus.Type[unordered]{Persistence: shardbus.PersistEvents,
		New: func(string) unordered { return unordered{} }}
	shardbus.Apply(letters, func(u *unordered, letter rune) { (*u)[letter] = true })
	derived := purses[cached](shardbus.PersistEvents, 0)
	derived.SnapshotEvery = -1
	shardbus.Apply(derived, func(p *purse[cached], _ int) { p.Extra.Hits++; p.Total = p.Extra.Hits })
	first, second := newHarness(t, n, letters), newHarness(t, n, derived)
	for i, letter := range "abcdefghij" {
		first.emit(letter)
		second.emit(0)
		same(t, len(first.read())+second.read().Total, 2*i+2)
	}
	first.logged(0)
	second.logged(0)
}

func TestTurnsStoreAnInitialStateThatNewWouldNotRepeat(t *testing.T) {
	n := startNode(t, storeFlag(t))
	var seconds atomic.Int64
	for _, every := range []int{0, -1} {
		for _, initial := range []func() any{func() any { return uuid.NewString() },
			func() any { return time.Unix(seconds.Load(), 0) }, func() any { return seconds.Load() }} {
			initial, hosted := initial, purses[any](shardbus.PersistEvents, 0)
			seconds.Store(time.Now().Unix())
			hosted.SnapshotEvery = every
			hosted.New = func(string) purse[any] { return purse[any]{Extra: initial()} }
			s := newHarness(t, n, hosted)
			s.emit(1)
			live := fmt.Sprint(s.read())
			seconds.Add(1)
			same(t, fmt.Sprint(s.recovered()), live)
		}
	}
}

func TestTurnsStoreWritesThroughAnAliasFromNew(t *testing.T) {
	type cart struct {
		Items map[int]bool
		Count *int
		add   func(int) `msgpack:"-"`
		Tags  map[int]bool
	}
	shared := map[int]bool{}
	s := newHarness(t, startNode(t, storeFlag(t)), &shardbus.Type[cart]{New: func(string) cart {
		items, count := map[int]bool{}, 0
		return cart{items, &count, func(item int) { items[item] = true; count++ }, shared}
	}})
	for i := 1; i <= 3; i++ {
		s.write(func(c *cart) { c.add(i); c.Tags[i] = true })
		got := s.recovered()
		same(t, [4]int{len(got.Items), *got.Count, len(got.Tags), len(shared)}, [4]int{i, i, i, 0})
	}
}

func TestTurnsDoNotShareAnInitialState(t *testing.T) {
	type cart struct {
		Rows    [][]int
		Notes   any
		Letters *unordered
	}
	initial := cart{[][]int{{0}}, object{}, &unordered{}}
	s := newHarness(t, startNode(t, storeFlag(t)),
		&shardbus.Type[cart]{New: func(string) cart { return initial }})
	s.write(func(c *cart) { c.Rows[0][0], c.Notes.(object)["a"], (*c.Letters)['a'] = 1, 1, true })
	s.id = "b"
	got := s.read()
	same(t, fmt.Sprint(got.Rows, got.Notes, got.Letters), "[[0]] map[] &map[]")
}

func TestTurnsCannotEmitAfterErase(t *testing.T) {
	eachPurse(t, startNode(t, storeFlag(t)), 0, func(s *harness[purse[bare]], _ bool) {
		failsWith(s.T, s.call("write", func(_ context.Context, e purseEntity) error {
			_, _ = e.Erase(), e.Emit(1)
			return nil
		}), "after Erase")
		same(s.T, s.recovered().Total, 10)
	})
}

func TestTurnsThatReturnAnIteratorAreLogged(t *testing.T) {
	hosted := purses[bare](shardbus.PersistState, 0)
	shardbus.Handle(hosted, "lazy", func(context.Context, purseEntity, any) (any, error) {
		return func(yield func(int) bool) { yield(1) }, nil
	})
	s := newHarness(t, startNode(t, storeFlag(t)), hosted)
	check(t, s.worker.Entity(s.name, s.id).Tell(patience(t), "lazy", nil))
	s.read()
	s.logged(1, "lazy", "never called")
}

func TestTurnsLogNoControlCharacters(t *testing.T) {
	s := newHarness(t, startNode(t, storeFlag(t)), purses[bare](shardbus.PersistState, 0))
	s.id = "a\u009b"
	s.leak("write", errors.New("b\u009b"))
	s.logged(1, `a\u009b`, `b\xc2\x9b`)
	s.logged(0, "\u009b")
}
