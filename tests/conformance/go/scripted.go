package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"shardbus"
)

type step struct {
	Do      string  `msgpack:"do"`
	Name    string  `msgpack:"name"`
	Amount  int64   `msgpack:"amount"`
	Ms      float64 `msgpack:"ms"`
	Details any     `msgpack:"details"`
	Type    string  `msgpack:"type"`
	ID      string  `msgpack:"id"`
	Method  string  `msgpack:"method"`
	Steps   any     `msgpack:"steps"`
	Count   int     `msgpack:"count"`
}

var gates, openGates sync.Map

func gate(name string) chan struct{} {
	opened, _ := gates.LoadOrStore(name, make(chan struct{}))
	return opened.(chan struct{})
}

// openGate may be called again for a gate, as the model-based test does after a failure.
func openGate(name string) {
	if _, isOpen := openGates.LoadOrStore(name, true); !isOpen {
		close(gate(name))
	}
}

func tellLater(ctx context.Context, to shardbus.Ref, s step) {
	<-gate(s.Name)
	if err := to.Tell(ctx, s.Method, nil); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	write(object{"event": "told", "name": s.Name})
}

func awaitEnd(e entity, name string) {
	<-gate(name)
	done := e.Done()
	write(object{"event": "waiting", "name": name})
	<-done
	write(object{"event": "ended", "name": name})
}

func scriptedTypes(prefix string, given deployment) (types []shardbus.Hosted) {
	for persistence, suffix := range []string{"_none", "_state", "_events"} {
		t := &shardbus.Type[state]{Name: prefix + suffix, Shards: 4,
			Persistence: shardbus.Persistence(persistence), Cancellable: []string{"cancellable"}}
		t.OnActivate = func(_ context.Context, e entity) error {
			write(object{"event": "activated", "name": e.ID()})
			return nil
		}
		t.OnDeactivate = func(_ context.Context, e entity, _ shardbus.Reason) error {
			if e.ID() == "stuck" {
				<-gate("never")
			}
			return nil
		}
		shardbus.Apply(t, func(s *state, amount int64) { s.Total += amount })
		shardbus.Handle(t, "run", runSteps)
		shardbus.Handle(t, "cancellable", runSteps)
		if t.Persistence == shardbus.PersistState {
			shardbus.HandleRead(t, "read", runSteps)
			t.Coalesce = []string{"read"}
		}
		given.apply(t, suffix)
		types = append(types, t)
	}
	return types
}

func runSteps(ctx context.Context, e entity, steps []step) (result any, err error) {
	for _, s := range steps {
		if result, err = s.perform(ctx, e); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Do, err)
		}
	}
	return result, nil
}

func (s step) perform(ctx context.Context, e entity) (any, error) {
	timer := shardbus.Timer{Name: s.Name, After: time.Duration(s.Ms * float64(time.Millisecond)),
		Method: "run", Payload: s.Steps}
	switch s.Do {
	case "add":
		return nil, e.Emit(s.Amount)
	case "get":
		return e.State().Total, nil
	case "say":
		write(object{"event": "said", "name": s.Name})
		return nil, nil
	case "say_id":
		write(object{"event": "said", "name": s.Name, "message_id": shardbus.MessageID(ctx)})
		return nil, nil
	case "exit":
		os.Exit(3)
	case "wait":
		write(object{"event": "waiting", "name": s.Name})
		select {
		case <-gate(s.Name):
		case <-ctx.Done():
			write(object{"event": "signalled", "name": s.Name})
		}
		return nil, ctx.Err()
	case "reject", "return_rejection":
		return nil, shardbus.Reject(s.Name, s.Details)
	case "refuse":
		return nil, shardbus.ErrInvalidArgument
	case "caller":
		if caller, ok := shardbus.CallerFrom(ctx); ok {
			return []string{caller.Type, caller.ID}, nil
		}
		return nil, nil
	case "now":
		return shardbus.Now(ctx).UnixMilli(), nil
	case "message_id":
		return []string{shardbus.MessageID(ctx), shardbus.MessageID(ctx)}, nil
	case "timer":
		return nil, e.SetTimer(timer)
	case "reminder":
		return nil, e.SetReminder(timer)
	case "tell":
		return nil, e.Ref(s.Type, s.ID).Tell(ctx, s.Method, s.Steps)
	case "tell_later":
		go tellLater(ctx, e.Ref(s.Type, s.ID), s)
		return nil, nil
	case "tell_on_open":
		s.Method = "$activate"
		go tellLater(ctx, e.Ref(s.Type, s.ID), s)
		return nil, nil
	case "await_end":
		go awaitEnd(e, s.Name)
		return nil, nil
	case "leave_ask":
		go shardbus.Ask[any](context.Background(), e.Ref(s.Type, s.ID), s.Method, s.Steps)
		return nil, nil
	case "ask":
		if s.Ms > 0 {
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, timer.After)
			defer cancel()
		}
		replies := make([]any, s.Count)
		errs := together(s.Count, func(i int) (err error) {
			replies[i], err = shardbus.Ask[any](ctx, e.Ref(s.Type, s.ID), s.Method, s.Steps)
			return err
		})()
		return replies[0], errs[0]
	}
	return nil, fmt.Errorf("unknown step %q", s.Do)
}

// together starts goroutines, and returns the function that waits for their errors.
func together(count int, work func(int) error) func() []error {
	errs := make([]error, count)
	var running sync.WaitGroup
	running.Add(count)
	for i := range errs {
		go func(i int) { defer running.Done(); errs[i] = work(i) }(i)
	}
	return func() []error { running.Wait(); return errs }
}
