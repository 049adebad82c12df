package main

// The entity of ../model_test.py, which performs the steps that it is sent.

import (
	"context"
	"errors"
	"sync"

	"shardbus"
)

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

func (s *modelState) common() *modelState { return s }

// commonOf returns the fields that the states of both releases have.
func commonOf(state any) *modelState {
	return state.(interface{ common() *modelState }).common()
}

func runModel[S any](ctx context.Context, e *shardbus.Entity[S],
	steps []modelStep) (object, error) {
	err := performAll(ctx, e, steps)
	s := commonOf(e.State())
	reply := object{"total": s.Total, "items": s.Items, "token": s.Token, "revision": e.Revision()}
	if second, isSecond := any(e.State()).(*secondState); isSecond {
		reply["extra"] = second.Extra
	}
	return reply, err
}

func performAll[S any](ctx context.Context, e *shardbus.Entity[S], steps []modelStep) error {
	for _, s := range steps {
		if err := performStep(ctx, e, s); err != nil {
			return err
		}
	}
	return nil
}

func performStep[S any](ctx context.Context, e *shardbus.Entity[S], s modelStep) error {
	timer := shardbus.Timer{Name: s.Name, After: milliseconds(int(s.Amount)), Method: "run",
		Payload: s.Steps}
	switch s.Do {
	case "change":
		commonOf(e.State()).change(modelEvent{s.Name, s.Amount})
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
		if _, found := commonOf(e.State()).Items[s.Name]; found {
			return nil
		}
		return performAll(ctx, e, s.Steps)
	case "erase":
		return e.Erase()
	case "passivate":
		return e.Passivate()
	case "task":
		go modelTask(ctx, e, s)
		return nil
	case "throw":
		return errors.New("failed on purpose")
	}
	_, err := step{Do: s.Do, Name: s.Name}.perform(ctx, nil) // wait, reject and refuse
	return err
}

func modelTask[S any](ctx context.Context, e *shardbus.Entity[S], s modelStep) {
	<-gate(s.Name)
	for _, each := range s.Steps {
		_ = performStep(ctx, e, each)
	}
	write(object{"event": "task_ended", "name": s.Name})
}
