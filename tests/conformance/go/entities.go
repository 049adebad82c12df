package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"shardbus"
)

type state struct {
	Total int64  `msgpack:"total"`
	Blob  []byte `msgpack:"blob"`
}

type event struct {
	Add  int64 `msgpack:"add"`
	Fill int   `msgpack:"fill"`
}

type relayed struct {
	Type    string `msgpack:"type"`
	ID      string `msgpack:"id"`
	Method  string `msgpack:"method"`
	Payload any    `msgpack:"payload"`
}

type schedule struct {
	Name     string `msgpack:"name"`
	Ms       int    `msgpack:"ms"`
	Periodic bool   `msgpack:"periodic"`
	Amount   int64  `msgpack:"amount"`
}

type (
	entity     = *shardbus.Entity[state]
	entityType = *shardbus.Type[state]
)

func testTypes() []shardbus.Hosted {
	return []shardbus.Hosted{testType("probe", shardbus.PersistNone),
		testType("ledger", shardbus.PersistState), testType("journal", shardbus.PersistEvents)}
}

func announce(name string, t entityType, e entity) object {
	return object{"event": name, "type": t.Name, "id_hex": hex.EncodeToString([]byte(e.ID()))}
}

func testType(name string, persistence shardbus.Persistence) entityType {
	t := &shardbus.Type[state]{Name: name, Shards: 16, Persistence: persistence, SnapshotEvery: 5,
		New: func(string) state { return state{Blob: []byte{}} }}
	t.OnActivate = func(_ context.Context, e entity) error {
		write(announce("activated", t, e))
		return nil
	}
	t.OnDeactivate = func(_ context.Context, e entity, reason shardbus.Reason) error {
		line := announce("deactivated", t, e)
		line["reason"] = reason.String()
		write(line)
		return nil
	}
	addState(t)
	addCalls(t)
	addLifecycle(t)
	return t
}

// action adds a method that replies with nil.
func action[P any](t entityType, method string, run func(entity, P) error) {
	shardbus.Handle(t, method, func(_ context.Context, e entity, payload P) (any, error) {
		return nil, run(e, payload)
	})
}

func addState(t entityType) {
	shardbus.Apply(t, func(s *state, change event) {
		if s.Total += change.Add; change.Fill > 0 {
			s.Blob = make([]byte, change.Fill)
			for i := range s.Blob {
				s.Blob[i] = byte(i % 251)
			}
		}
	})
	shardbus.Handle(t, "add", func(_ context.Context, e entity, amount int64) (int64, error) {
		err := e.Emit(event{Add: amount})
		return e.State().Total, err
	})
	action(t, "fill", func(e entity, size int) error { return e.Emit(event{Fill: size}) })
	action(t, "fail", func(e entity, amount int64) error {
		must(e.Emit(event{Add: amount}))
		return errors.New("failed on purpose")
	})
	action(t, "refuse", func(entity, any) error {
		return fmt.Errorf("%w: refused on purpose", shardbus.ErrInvalidArgument)
	})
	shardbus.HandleRead(t, "get", func(_ context.Context, e entity, _ any) (int64, error) {
		return e.State().Total, nil
	})
	shardbus.HandleRead(t, "digest", func(_ context.Context, e entity, _ any) (string, error) {
		return fmt.Sprintf("%x", sha256.Sum256(e.State().Blob)), nil
	})
}

func addCalls(t entityType) {
	shardbus.Handle(t, "echo", func(_ context.Context, _ entity, value any) (any, error) {
		return value, nil
	})
	shardbus.Handle(t, "id", func(_ context.Context, e entity, _ any) ([]byte, error) {
		return []byte(e.ID()), nil
	})
	shardbus.Handle(t, "sleep", func(_ context.Context, e entity, ms int) (int, error) {
		write(announce("sleeping", t, e))
		time.Sleep(milliseconds(ms))
		return ms, nil
	})
	shardbus.Handle(t, "inflate", func(_ context.Context, _ entity, size int) ([]byte, error) {
		return make([]byte, size), nil
	})
	shardbus.Handle(t, "trace", func(ctx context.Context, _ entity, _ any) ([]string, error) {
		trace := shardbus.TraceFrom(ctx)
		return []string{trace.Parent, trace.State}, nil
	})
	shardbus.Handle(t, "relay", func(ctx context.Context, e entity, r relayed) (object, error) {
		value, err := shardbus.Ask[any](ctx, e.Ref(r.Type, r.ID), r.Method, r.Payload)
		var code shardbus.Code
		if errors.As(err, &code) {
			return object{"error": code.Error()}, nil
		}
		return object{"value": value}, err
	})
	shardbus.Handle(t, "send", func(ctx context.Context, e entity, r relayed) (any, error) {
		return nil, e.Ref(r.Type, r.ID).Tell(ctx, r.Method, r.Payload)
	})
}

func (s schedule) timer() shardbus.Timer {
	timer := shardbus.Timer{Name: s.Name, After: milliseconds(s.Ms), Method: "add",
		Payload: s.Amount}
	if s.Periodic {
		timer.Every = timer.After
	}
	return timer
}

func addLifecycle(t entityType) {
	action(t, "timer", func(e entity, s schedule) error { return e.SetTimer(s.timer()) })
	action(t, "cancel_timer", entity.CancelTimer)
	action(t, "passivate", func(e entity, _ any) error { return e.Passivate() })
	if t.Persistence == shardbus.PersistNone {
		return
	}
	action(t, "reminder", func(e entity, s schedule) error { return e.SetReminder(s.timer()) })
	action(t, "cancel_reminder", entity.CancelReminder)
	action(t, "erase", func(e entity, _ any) error { return e.Erase() })
	shardbus.HandleRead(t, "revision", func(_ context.Context, e entity, _ any) (uint64, error) {
		return e.Revision(), nil
	})
}
