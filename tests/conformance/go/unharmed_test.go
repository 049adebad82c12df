// The guards of a turn leave correct programs alone, and still stop faulty ones.
package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shardbus"
)

func TestTurnsLeaveTheDefaultsThatNewKeeps(t *testing.T) {
	type settings struct{ Values map[string]string }
	type profile struct {
		Settings *settings
		Visits   map[string]string
		defaults map[string]string `msgpack:"-"`
		visits   map[string]string `msgpack:"-"`
	}
	s := newHarness(t, startNode(t, "--testing"), &shardbus.Type[profile]{New: func(string) profile {
		defaults, visits := map[string]string{"theme": "light"}, map[string]string{}
		return profile{&settings{defaults}, visits, defaults, visits}
	}})
	for i, theme := range []string{"dark", "blue"} {
		s.write(func(p *profile) {
			p.Settings.Values, p.visits[theme] = map[string]string{"theme": theme}, "seen"
		})
		got := s.recovered()
		same(t, got.defaults["theme"]+" "+got.Settings.Values["theme"], "light "+theme)
		same(t, [2]int{len(got.Visits), len(got.visits)}, [2]int{i + 1, i + 1})
	}
	s.logged(0)
}

func TestTurnsAcknowledgeNoWriteThroughAnAliasThatALoadHasCut(t *testing.T) {
	type cart struct {
		Items map[int]bool
		items map[int]bool `msgpack:"-"`
	}
	s := newHarness(t, startNode(t, storeFlag(t)), &shardbus.Type[cart]{New: func(string) cart {
		items := map[int]bool{}
		return cart{items, items}
	}})
	s.write(func(c *cart) { c.Items = map[int]bool{1: true} }) // stored as by any other writer
	s.recovered()
	failsWith(t, s.with("write", func(c *cart) { c.items[2] = true }), "map[int]bool", "New")
	s.write(func(c *cart) { c.items[3] = true })
	same(t, fmt.Sprint(s.recovered().Items), "map[1:true 3:true]")
}

// escape has the goroutine of a rejected call write to the state during the next write.
func escape[X any](s *harness[purse[X]], _ bool) {
	for _, method := range []string{"read", "write"} {
		step, want := make(chan bool), s.read().Total+1
		failsWith(s.T, s.call(method, func(_ context.Context, e *shardbus.Entity[purse[X]]) error {
			go func(p *purse[X]) { <-step; p.Total += 100; step <- true }(e.State())
			return errNo
		}), "rejected")
		s.write(func(*purse[X]) { step <- true; <-step })
		s.emit(1)
		same(s.T, s.read().Total, want)
		same(s.T, s.recovered().Total, want)
	}
}

func TestTurnsThatRejectCutOffTheGoroutinesThatTheyStarted(t *testing.T) {
	n := startNode(t, storeFlag(t))
	eachPurse(t, n, 0, escape[cached])
	eachPurse(t, n, 5000, escape[bare])
	hooked := purses[bare](shardbus.PersistState, 0)
	hooked.OnActivate = func(_ context.Context, e purseEntity) error { e.State(); return nil }
	escape(newHarness(t, n, hooked), false)
}

func TestTurnsThatRejectGetNoLaterChangeIntoASnapshot(t *testing.T) {
	eachPurse(t, startNode(t, storeFlag(t)), 5000, func(s *harness[purse[cached]], _ bool) {
		_, state := s.leak("write", errNo)
		s.emit(0)
		state.Total += 100
		check(s.T, s.call("write", func(_ context.Context, e *shardbus.Entity[purse[cached]]) error {
			for i := 0; i < 100; i++ {
				must(e.Emit(0))
			}
			return nil
		}))
		same(s.T, s.recovered().Total, 10)
	})
}

// tripwire counts how often it is saved while it is true.
type tripwire bool

var tripped atomic.Int64

func (w *tripwire) UnmarshalText([]byte) error { return nil }
func (w tripwire) MarshalText() ([]byte, error) {
	if w {
		tripped.Add(1)
	}
	return []byte("wire"), nil
}

func TestTurnsDoNotReadAStateWhoseLockIsHeld(t *testing.T) {
	type job struct {
		Wire   tripwire
		own    sync.RWMutex `msgpack:"-"`
		Shared locked
	}
	n := startNode(t, storeFlag(t))
	for _, every := range []int{0, -1} {
		hosted := &shardbus.Type[job]{Persistence: shardbus.PersistEvents, SnapshotEvery: every,
			New: func(string) job { return job{Shared: locked{new(sync.Mutex)}} }}
		shardbus.Apply(hosted, func(*job, int) {})
		s := newHarness(t, n, hosted)
		_, state := s.leak("write", nil)
		for _, lock := range []sync.Locker{&state.own, state.Shared.Lock} {
			lock.Lock()
			state.Wire = true
			s.leak("read", nil)
			s.emit(1)
			state.Wire = false
			lock.Unlock()
		}
		same(t, tripped.Load(), 0)
		s.logged(0)
	}
}

func TestTurnsKeepTheConstantsOfAStateThatIsNeverLoaded(t *testing.T) {
	type plan struct{ Price int }
	type customer struct {
		Plan *plan
		Cart map[int]bool
	}
	initial := customer{&plan{}, map[int]bool{}}
	hosted := &shardbus.Type[customer]{Persistence: shardbus.PersistEvents, SnapshotEvery: -1,
		New: func(string) customer { return initial }}
	shardbus.Apply(hosted, func(c *customer, rise int) { c.Cart[rise] = true; c.Plan.Price += rise })
	s := newHarness(t, startNode(t, "--testing"), hosted)
	s.emit(0)
	same(t, s.recovered().Plan, initial.Plan)
	same(t, len(initial.Cart), 0)
	failsWith(t, s.call("write", func(_ context.Context, e *shardbus.Entity[customer]) error {
		return e.Emit(1)
	}), "plan", "share")
}

func TestTurnsKeepTimersWhenTheObjectIsReplaced(t *testing.T) {
	hosted := purses[cached](shardbus.PersistState, 0)
	type entity = *shardbus.Entity[purse[cached]]
	ticks := make(chan entity)
	shardbus.Handle(hosted, "tick", func(_ context.Context, e entity, _ any) (any, error) {
		select {
		case ticks <- e:
		default:
		}
		return nil, nil
	})
	s := newHarness(t, startNode(t, storeFlag(t)), hosted)
	check(t, s.call("write", func(_ context.Context, e entity) error {
		return e.SetTimer(shardbus.Timer{Every: 10 * time.Millisecond, Method: "tick"})
	}))
	first := <-ticks
	failsWith(t, s.call("read", func(_ context.Context, e entity) error {
		go func() { <-e.Done() }()
		return errNo
	}), "rejected")
	s.read()
	same(t, isActive(first), false)
	select {
	case <-ticks:
	case <-patience(t).Done():
		t.Error("the timer was lost")
	}
}

func TestTurnsThatCannotRunCreateNothing(t *testing.T) {
	hosted := purses[bare](shardbus.PersistState, 0)
	hosted.OnActivate = func(_ context.Context, e purseEntity) error { return e.Emit(1) }
	s := newHarness(t, startNode(t, storeFlag(t)), hosted)
	for _, s.id = range strings.Fields("unknown write read") {
		ref := s.worker.Entity(s.name, s.id)
		check(t, ref.Tell(patience(t), s.id, "no number"))
		_, err := shardbus.Ask[any](patience(t), ref, s.id, "no number")
		failsWith(t, err)
		same(t, s.recovered().Total, 1)
		e, _ := s.leak("write", nil)
		check(t, ref.Tell(patience(t), s.id, "no number"))
		s.read()
		same(t, isActive(e), true)
	}
}
