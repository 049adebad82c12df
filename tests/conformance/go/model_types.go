package main

// Declares the two releases of the entity in model.go.

import (
	"context"

	"github.com/google/uuid"

	"shardbus"
)

type modelSpec struct {
	Type, Persistence      string
	View, Random, Coalesce bool
	Define                 bool
	Release                int
	NewEvent               bool        `json:"new_event"`
	SnapshotEvery          int         `json:"snapshot_every"`
	MaxConcurrency         int         `json:"max_concurrency"`
	OnActivate             []modelStep `json:"on_activate"`
	OnDeactivate           []modelStep `json:"on_deactivate"`
}

type secondState struct {
	Extra int64  `msgpack:"extra"`
	Salt  string `msgpack:"salt"`
	modelState
}

type (
	firstKinds  interface{}
	secondKinds interface{}
	markEvent   struct {
		Mark int64 `msgpack:"mark"`
	}
	firstKeywords struct {
		Steps []modelStep `json:"steps"`
	}
	secondKeywords struct {
		Steps []modelStep `json:"steps"`
		Bonus *int64      `json:"bonus"`
	}
)

func (s *secondState) mark(amount int64) { s.Extra = (s.Extra*7+amount)%1000003 + 1 }

func (s *secondState) apply(event modelEvent) {
	if s.change(event); s.Extra != 0 || event.Key == "added" {
		s.mark(event.Amount)
	}
}

func modelTypes(specs []modelSpec) (types []shardbus.Hosted) {
	must(shardbus.Variant(map[string]firstKinds{"Changed": modelEvent{}}))
	must(shardbus.Variant(map[string]secondKinds{"Changed": modelEvent{}, "Marked": markEvent{}}))
	for _, spec := range specs {
		if spec.Release == 2 {
			types = append(types, spec.second())
		} else {
			types = append(types, spec.first())
		}
	}
	return types
}

func (spec modelSpec) first() shardbus.Hosted {
	t := declareModel[modelState](spec)
	if spec.NewEvent {
		shardbus.Apply(t, func(s *modelState, event firstKinds) { s.change(event.(modelEvent)) })
	} else if spec.Persistence == "events" {
		shardbus.Apply(t, (*modelState).change)
	}
	shardbus.Handle(t, "perform",
		func(ctx context.Context, e *shardbus.Entity[modelState], p firstKeywords) (object, error) {
			return runModel(ctx, e, p.Steps)
		})
	return t
}

func (spec modelSpec) second() shardbus.Hosted {
	t := declareModel[secondState](spec)
	if spec.NewEvent {
		shardbus.Apply(t, func(s *secondState, event secondKinds) {
			if marked, isMark := event.(markEvent); isMark {
				s.mark(marked.Mark)
			} else {
				s.apply(event.(modelEvent))
			}
		})
	} else if spec.Persistence == "events" {
		shardbus.Apply(t, (*secondState).apply)
	}
	shardbus.Handle(t, "perform", spec.performWithBonus)
	shardbus.Handle(t, "added", spec.performWithBonus)
	return t
}

func (spec modelSpec) performWithBonus(ctx context.Context, e *shardbus.Entity[secondState],
	p secondKeywords) (reply object, err error) {
	switch {
	case p.Bonus == nil:
	case spec.NewEvent:
		err = e.Emit(markEvent{*p.Bonus})
	case spec.Persistence == "events":
		err = e.Emit(modelEvent{"added", *p.Bonus})
	default:
		e.State().mark(*p.Bonus)
	}
	if err != nil {
		return nil, err
	}
	return runModel(ctx, e, p.Steps)
}

func declareModel[S any](spec modelSpec) *shardbus.Type[S] {
	t := &shardbus.Type[S]{Name: spec.Type, Persistence: shardbus.PersistState}
	if spec.Define {
		t = shardbus.Define[S](spec.Type)
	} else if spec.Persistence == "events" {
		t.Persistence = shardbus.PersistEvents
	}
	t.Shards, t.MaxConcurrency, t.Cancellable = 2, spec.MaxConcurrency, []string{"cancellable"}
	t.New = func(string) (fresh S) {
		commonOf(&fresh).Items = map[string]int64{}
		if spec.Random {
			commonOf(&fresh).Token = uuid.NewString()
		}
		if second, ok := any(&fresh).(*secondState); ok {
			second.Salt = second.Token
		}
		return fresh
	}
	if t.SnapshotEvery = spec.SnapshotEvery; spec.SnapshotEvery == 0 {
		t.SnapshotEvery = -1
	}
	if spec.View {
		t.View = func(s *S) any {
			return object{"total": commonOf(s).Total, "count": len(commonOf(s).Items)}
		}
	}
	if spec.Coalesce {
		t.Coalesce = []string{"read"}
	}
	if spec.OnActivate != nil {
		t.OnActivate = func(ctx context.Context, e *shardbus.Entity[S]) error {
			return performAll(ctx, e, spec.OnActivate)
		}
	}
	if spec.OnDeactivate != nil {
		t.OnDeactivate = func(ctx context.Context, e *shardbus.Entity[S], _ shardbus.Reason) error {
			return performAll(ctx, e, spec.OnDeactivate)
		}
	}
	shardbus.Handle(t, "run", runModel[S])
	shardbus.Handle(t, "cancellable", runModel[S])
	shardbus.HandleRead(t, "read", runModel[S])
	return t
}
