// Runs generated programs on any version of the Go package; see ../experiment.py.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"sync"
	"time"

	"shardbus"
)

var ctx = context.Background()

type program struct {
	style  string
	hosted shardbus.Hosted
	values func() any // a slice
	ask    func(to shardbus.Ref, method string, payload any) (any, error)
}

type State[T any] struct {
	Value  T
	Writes int
}

// Numbers that the method "do" takes, apart from the index of a value to write.
const (
	read = -1 - iota
	rewrite
	passivate
)

// declare is compiled for each generated type, so it does as little as it can.
func declare[T any](style string, values func() []T) program {
	t := &shardbus.Type[State[T]]{Shards: 1}
	configure(reflect.ValueOf(t).Elem(), style)
	if style == "stateWithNew" {
		t.New = func(string) State[T] { return State[T]{Value: values()[len(values())-1]} }
	}
	if t.Persistence == shardbus.PersistEvents {
		shardbus.Apply(t, func(state *State[T], event State[T]) { *state = event })
	}
	do := func(_ context.Context, e *shardbus.Entity[State[T]], what int) (_ any, err error) {
		next := State[T]{e.State().Value, e.State().Writes + 1}
		if what >= 0 {
			next.Value = values()[what]
		}
		switch {
		case what == read:
		case what == passivate:
			err = e.Passivate()
		case t.Persistence == shardbus.PersistEvents:
			err = e.Emit(next)
		default:
			*e.State() = next
		}
		return show(e.State().Value), err
	}
	shardbus.Handle(t, "do", do)
	p := program{style, t, func() any { return values() },
		func(to shardbus.Ref, method string, payload any) (any, error) {
			return shardbus.Ask[T](ctx, to, method, payload)
		}}
	if style == "message" {
		stateless := givingType(p)
		shardbus.Handle(stateless, "take",
			func(_ context.Context, _ *shardbus.Entity[int], v T) (any, error) { return show(v), nil })
		p.hosted = stateless
	}
	return p
}

func givingType(p program) *shardbus.Type[int] {
	t := &shardbus.Type[int]{Shards: 1}
	shardbus.Handle(t, "give", func(_ context.Context, _ *shardbus.Entity[int], i int) (any, error) {
		return p.value(i), nil
	})
	return t
}

// configure sets options by name, so that this file compiles with a release that lacks some.
func configure(t reflect.Value, style string) {
	for name, value := range map[string]map[string]any{
		"state":        {"Persistence": shardbus.PersistState},
		"stateWithNew": {"Persistence": shardbus.PersistState},
		"strictState":  {"Persistence": shardbus.PersistState, "StrictState": true},
		"event":        {"Persistence": shardbus.PersistEvents},
		"snapshot":     {"Persistence": shardbus.PersistEvents, "SnapshotEvery": 1},
		"strictEvent":  {"Persistence": shardbus.PersistEvents, "StrictState": true},
	}[style] {
		if field := t.FieldByName(name); field.IsValid() {
			field.Set(reflect.ValueOf(value).Convert(field.Type()))
		}
	}
}

func (p program) value(index int) any {
	return reflect.ValueOf(p.values()).Index(index).Interface()
}

// A trial is the entity to which one version writes one value of one program.
type trial struct {
	program
	number, index int
	writer        string
}

func (t trial) report(step string, result tree, err error) bool {
	if errors.Is(err, shardbus.ErrTimeout) {
		panic(err)
	} else if err != nil {
		result = tree{"refused", err.Error()}
	}
	fmt.Println(string(must(json.Marshal([]any{t.number, t.index, t.writer, step, result}))))
	return err == nil
}

func (t trial) run(client *shardbus.Client, isOwn bool) {
	id := fmt.Sprint(t.writer, "-", t.number, "-", t.index)
	entity, kv := client.Entity(fmt.Sprint("p", t.number), id), client.Entity("kv", id)
	step := func(name, method string, payload any) bool {
		result, err := shardbus.Ask[tree](ctx, entity, method, payload)
		return t.report(name, result, err)
	}
	if t.style == "message" {
		if isOwn {
			step("payload", "take", t.value(t.index))
			reply, err := t.ask(entity, "give", t.index)
			t.report("reply", show(reply), err)
			if _, err = shardbus.Ask[any](ctx, kv, "set", t.value(t.index)); err != nil {
				t.report("forwarded", nil, err)
				return
			}
		}
		reply, err := t.ask(kv, "get", nil)
		t.report("forwarded", show(reply), err)
		return
	}
	if isOwn {
		if !step("written", "do", t.index) {
			return
		}
		must(shardbus.Ask[any](ctx, entity, "do", passivate))
	}
	if step("recovered", "do", read) {
		step("rewritten", "do", rewrite)
	}
}

// refusalOf finds out whether a worker accepts the type, which it checks before its addresses.
func refusalOf(hosted shardbus.Hosted) error {
	_, err := shardbus.StartWorker(ctx, shardbus.Config{}, hosted)
	if errors.Is(err, shardbus.ErrBadAddress) {
		return nil
	}
	return err
}

func main() {
	config := shardbus.Config{Addresses: os.Args[1:2], Timeout: time.Minute}
	writers := os.Args[3:]
	var types []shardbus.Hosted
	var trials []trial
	for number, p := range programs[:must(strconv.Atoi(os.Args[2]))] {
		reflect.ValueOf(p.hosted).Elem().FieldByName("Name").SetString(fmt.Sprint("p", number))
		refusal := refusalOf(p.hosted)
		if refusal == nil {
			types = append(types, p.hosted)
		}
		for index := 0; index < reflect.ValueOf(p.values()).Len(); index++ {
			t := trial{p, number, index, writers[0]}
			t.report("given", show(p.value(index)), nil)
			if refusal == nil {
				trials = append(trials, t)
			} else {
				t.report("written", nil, refusal)
			}
		}
	}
	worker := must(shardbus.StartWorker(ctx, config, types...))
	client := must(shardbus.Connect(ctx, config))
	var running sync.WaitGroup
	for _, t := range trials {
		running.Add(1)
		go func(t trial) {
			defer running.Done()
			for _, t.writer = range writers {
				t.run(client, t.writer == writers[0])
			}
		}(t)
	}
	running.Wait()
	must(0, client.Close(ctx))
	must(0, worker.Stop(ctx))
}
