package main

// The entity of ../model_test.py, which performs the steps that it is sent.

import (
	"context"
	"errors"
	"sync"

	"github.com/google/uuid"

	"shardbus"
)

type modelSpec struct {
	Type, Persistence      string
	View, Random, Coalesce bool
	SnapshotEvery          int         `json:"snapshot_every"`
	MaxConcurrency         int         `json:"max_concurrency"`
	OnActivate             []modelStep `json:"on_activate"`
	OnDeactivate           []modelStep `json:"on_deactivate"`
}

type modelStep struct {
	Do     string      `json:"do"`
	Name   string      `json:"name"`
	Amount int64       `json:"amount"`
	Type   string      `json:"type"`
	ID     string      `json:"id"`
	Steps  []modelStep `json:"steps"`
}

type modelState struct {
	Total int64            `msgpack:"total"`
	Items map[string]int64 `msgpack:"items"`
	Token string           `msgpack:"token"`
}

type modelEvent struct {
	Key    string `msgpack:"key"`
	Amount int64  `msgpack:"amount"`
}

var modelLock sync.Mutex // one gate may release several tasks

// change replaces the map, because Go ends a process that writes to one while it is being saved.
func (s *modelState) change(event modelEvent) {
	modelLock.Lock()
	defer modelLock.Unlock()
	items := map[string]int64{}
	for key, amount := range s.Items {
		items[key] = amount
	}
	if items[event.Key] = event.Amount; event.Amount == 0 {
		delete(items, event.Key)
	}
	s.Total, s.Items = (s.Total*31+event.Amount)%1000003, items
}

type modelEntity = *shardbus.Entity[modelState]

func modelTypes(specs []modelSpec) (types []shardbus.Hosted) {
	for _, spec := range specs {
		types = append(types, spec.declare())
	}
	return types
}

func (spec modelSpec) declare() shardbus.Hosted {
	t := &shardbus.Type[modelState]{Name: spec.Type, Shards: 2, Persistence: shardbus.PersistState,
		MaxConcurrency: spec.MaxConcurrency, Cancellable: []string{"cancellable"}}
	t.New = func(string) modelState {
		fresh := modelState{Items: map[string]int64{}}
		if spec.Random {
			fresh.Token = uuid.NewString()
		}
		return fresh
	}
	if spec.Persistence == "events" {
		t.Persistence = shardbus.PersistEvents
	}
	if t.SnapshotEvery = spec.SnapshotEvery; spec.SnapshotEvery == 0 {
		t.SnapshotEvery = -1
	}
	if spec.View {
		t.View = func(s *modelState) any { return object{"total": s.Total, "count": len(s.Items)} }
	}
	if spec.Coalesce {
		t.Coalesce = []string{"read"}
	}
	if spec.OnActivate != nil {
		t.OnActivate = func(ctx context.Context, e modelEntity) error {
			return performAll(ctx, e, spec.OnActivate)
		}
	}
	if spec.OnDeactivate != nil {
		t.OnDeactivate = func(ctx context.Context, e modelEntity, _ shardbus.Reason) error {
			return performAll(ctx, e, spec.OnDeactivate)
		}
	}
	shardbus.Apply(t, (*modelState).change)
	shardbus.Handle(t, "run", runModel)
	shardbus.Handle(t, "cancellable", runModel)
	shardbus.HandleRead(t, "read", runModel)
	return t
}

func runModel(ctx context.Context, e modelEntity, steps []modelStep) (object, error) {
	err := performAll(ctx, e, steps)
	s := e.State()
	return object{"total": s.Total, "items": s.Items, "token": s.Token,
		"revision": e.Revision()}, err
}

func performAll(ctx context.Context, e modelEntity, steps []modelStep) error {
	for _, s := range steps {
		if err := s.perform(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

func (s modelStep) perform(ctx context.Context, e modelEntity) error {
	timer := shardbus.Timer{Name: s.Name, After: milliseconds(int(s.Amount)), Method: "run",
		Payload: s.Steps}
	switch s.Do {
	case "change":
		e.State().change(modelEvent{s.Name, s.Amount})
		return nil
	case "emit":
		return e.Emit(modelEvent{s.Name, s.Amount})
	case "tell":
		return e.Ref(s.Type, s.ID).Tell(ctx, "run", s.Steps)
	case "reminder":
		return e.SetReminder(timer)
	case "timer":
		return e.SetTimer(timer)
	case "cancel_reminder":
		return e.CancelReminder(s.Name)
	case "unless":
		if _, found := e.State().Items[s.Name]; found {
			return nil
		}
		return performAll(ctx, e, s.Steps)
	case "erase":
		return e.Erase()
	case "passivate":
		return e.Passivate()
	case "task":
		go s.task(ctx, e)
		return nil
	case "throw":
		return errors.New("failed on purpose")
	}
	_, err := step{Do: s.Do, Name: s.Name}.perform(ctx, nil) // wait, reject and refuse
	return err
}

func (s modelStep) task(ctx context.Context, e modelEntity) {
	<-gate(s.Name)
	for _, each := range s.Steps {
		_ = each.perform(ctx, e)
	}
	write(object{"event": "task_ended", "name": s.Name})
}
