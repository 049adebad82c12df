package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"shardbus"
)

// editable returns a type with the methods "change" and "show".
func editable[S any](change func(*S, string)) *shardbus.Type[S] {
	defined := shardbus.Define[S]("t")
	defined.Shards = 1
	writes(defined, "change", func(e *shardbus.Entity[S], how string) error {
		change(e.State(), how)
		return nil
	})
	return shown(defined)
}

func shown[S any](t *shardbus.Type[S]) *shardbus.Type[S] {
	shows(t, func(s S) string { return fmt.Sprint(s) })
	return t
}

func shows[S any](t *shardbus.Type[S], text func(S) string) {
	shardbus.HandleRead(t, "show",
		func(_ context.Context, e *shardbus.Entity[S], _ any) (string, error) {
			return text(*e.State()), nil
		})
}

// awaitWaiting returns once the node says that an entity waits for an absent release.
func awaitWaiting(t *testing.T, client *shardbus.Client, needs string) {
	t.Helper()
	type report struct {
		Types []struct {
			Waiting []object `msgpack:"waiting"`
		} `msgpack:"types"`
	}
	for ctx, admin := patience(t), client.Entity("$node", ""); ; {
		found, err := shardbus.Ask[report](ctx, admin, "releases", object{"type": "t"})
		check(t, err)
		if mentions(found, needs) {
			return
		}
	}
}

func TestAddedStateFieldsSurviveARollback(t *testing.T) {
	type before struct {
		Count int
		Owner struct{ Name string }
		Seats map[int]string
	}
	type after struct {
		Count, Limit int
		Owner        struct{ Name, Mail string }
		Seats        map[int]string
	}
	older := editable(func(s *before, _ string) { s.Count, s.Owner.Name, s.Seats[0] = 2, "bo", "old" })
	newer := editable(func(s *after, _ string) {
		s.Count, s.Limit, s.Owner.Mail, s.Seats = 1, 7, "a@b", map[int]string{}
		for i := 0; i < 20_000; i++ { // more than one envelope holds
			s.Seats[i] = strings.Repeat("x", 100)
		}
	})
	newer.New = func(string) after { return after{Limit: 50} }
	shows(newer, func(s after) string {
		return fmt.Sprintf("%d %d %v %d %q", s.Count, s.Limit, s.Owner, len(s.Seats), s.Seats[0])
	})
	older.New = func(string) before { return before{Seats: map[int]string{}} }
	n := startNode(t, storeFlag(t))
	client := connect(t, n.address)
	a, b := client.Entity("t", "a"), client.Entity("t", "b")
	during(t, n, older, func() { expect(t, b, "change", "", nothing) })
	during(t, n, newer, func() { expect(t, a, "change", "", nothing) })
	during(t, n, older, func() { expect(t, a, "change", "", nothing) })
	host(t, newer, n.address)
	expect(t, a, "show", nil, `2 7 {bo a@b} 20000 "old"`)
	expect(t, b, "show", nil, `2 50 {bo } 1 "old"`)
}

func TestAFieldOfListItemsWaitsForItsReleaseOnlyIfItIsSet(t *testing.T) {
	type plain struct{ Name string }
	type rich struct {
		Name, Note string
		Weight     float32
		Tags       []string
		Due        time.Time
		Box        struct{ Width int }
	}
	older := editable(func(s *[]plain, name string) { *s = append(*s, plain{name}) })
	newer := editable(func(s *[]rich, note string) { *s = append(*s, rich{Name: "new", Note: note}) })
	shows(newer, func(items []rich) (text string) {
		for _, item := range items {
			text += item.Name + ":" + item.Note + ";"
		}
		return text
	})
	n := startNode(t, storeFlag(t))
	client := connect(t, n.address)
	unset, set := client.Entity("t", "unset"), client.Entity("t", "set")
	during(t, n, older, func() { expect(t, unset, "show", nil, "[]") })
	during(t, n, newer, func() {
		expect(t, unset, "change", "", nothing)
		expect(t, set, "change", "note", nothing)
	})
	during(t, n, older, func() {
		expect(t, unset, "change", "old", nothing)
		check(t, set.Enqueue(patience(t), "change", "later"))
		awaitWaiting(t, client, "Note")
	})
	host(t, newer, n.address)
	expect(t, unset, "show", nil, "new:;old:;")
	awaitValue(t, set, "new:note;new:later;")
}

func awaitValue(t *testing.T, to shardbus.Ref, want string) {
	t.Helper()
	values := shardbus.Watch[string](patience(t), to, "show", nil)
	defer values.Close()
	for values.Next() {
		if values.Value() == want {
			return
		}
	}
	t.Fatalf("it never showed %s: %v", want, values.Err())
}

func logging[P any]() *shardbus.Type[[]string] {
	type entity = *shardbus.Entity[[]string]
	defined := shardbus.Define[[]string]("t")
	defined.Shards = 1
	shardbus.Handle(defined, "pay", func(_ context.Context, e entity, p P) (any, error) {
		*e.State() = append(*e.State(), fmt.Sprint(p))
		return nil, nil
	})
	shardbus.Handle(defined, "remind", func(_ context.Context, e entity, p P) (any, error) {
		return nil, e.SetReminder(shardbus.Timer{After: time.Hour, Method: "pay", Payload: p})
	})
	return shown(defined)
}

func TestStoredMessagesWithAnAddedParameterSurviveARollback(t *testing.T) {
	type before struct{ Amount int }
	type after struct {
		Amount int
		Note   string
		Tags   []string `msgpack:",omitempty"` // a reminder would have [], which is not nil
	}
	older, newer := logging[before](), logging[after]()
	n := startNode(t, "--testing")
	client := connect(t, n.address)
	entity := func(id string) shardbus.Ref { return client.Entity("t", id) }
	during(t, n, older, func() { expect(t, entity("a"), "show", nil, "[]") })
	during(t, n, newer, func() {
		expect(t, entity("reminded unset"), "remind", after{Amount: 1}, nothing)
		expect(t, entity("reminded set"), "remind", after{Amount: 2, Note: "x"}, nothing)
	})
	host(t, older, n.address)
	advanced := later(func() error { // it ends only when no message waits
		_, err := shardbus.Ask[any](patience(t), client.Entity("$node", ""), "test_advance",
			object{"ms": time.Hour.Milliseconds(), "timeout_ms": 100_000})
		return err
	})
	awaitValue(t, entity("reminded unset"), "[{1}]")
	awaitWaiting(t, client, "Note")
	check(t, entity("told set").Enqueue(patience(t), "pay", after{Amount: 4, Note: "y"}))
	check(t, entity("told unset").Enqueue(patience(t), "pay", after{Amount: 3}))
	awaitValue(t, entity("told unset"), "[{3}]")
	host(t, newer, n.address)
	awaitValue(t, entity("reminded set"), "[{2 x []}]")
	awaitValue(t, entity("told set"), "[{4 y []}]")
	check(t, <-advanced)
}

type (
	earlyEvent interface{}
	lateEvent  interface{}
	credited   struct{ Amount int }
	frozen     struct{}
)

func sourced[E any](events map[string]E) *shardbus.Type[[]string] {
	must(shardbus.Variant(events))
	defined := shardbus.Define[[]string]("t")
	defined.Shards = 1
	shardbus.Apply(defined, func(s *[]string, event E) { *s = append(*s, fmt.Sprint(event)) })
	writes(defined, "emit", func(e *shardbus.Entity[[]string], name string) error {
		return e.Emit(events[name])
	})
	return shown(defined)
}

func TestAnAddedKindOfEventWaitsForItsRelease(t *testing.T) {
	older := sourced(map[string]earlyEvent{"Credited": credited{5}})
	newer := sourced(map[string]lateEvent{"Credited": credited{6}, "Frozen": frozen{}})
	n := startNode(t, storeFlag(t))
	client := connect(t, n.address)
	a, b := client.Entity("t", "a"), client.Entity("t", "b")
	during(t, n, older, func() { expect(t, a, "emit", "Credited", nothing) })
	during(t, n, newer, func() {
		expect(t, a, "emit", "Credited", nothing)
		expect(t, b, "emit", "Frozen", nothing)
	})
	during(t, n, older, func() {
		expect(t, a, "show", nil, "[{5} {6}]")
		check(t, b.Enqueue(patience(t), "emit", "Credited"))
		awaitWaiting(t, client, "Frozen")
	})
	host(t, newer, n.address)
	awaitValue(t, b, "[{} {6}]")
}

func TestARenamedFieldIsRefusedAtAttach(t *testing.T) {
	type before struct{ Balance int }
	type after struct{ Amount int }
	older := editable(func(s *before, _ string) { s.Balance = 5 })
	renamed, store := editable(func(*after, string) {}), storeFlag(t)
	n := startNode(t, store)
	client := connect(t, n.address)
	during(t, n, older, func() { expect(t, client.Entity("t", "a"), "change", "", nothing) })
	check(t, client.Close(patience(t)))
	config := shardbus.Config{Addresses: []string{n.address}}
	_, err := shardbus.StartWorker(patience(t), config, renamed)
	failsWith(t, err, "config_mismatch", "Balance")

	n = n.restart(t, store) // it may now accept the worker before it has read the releases
	worker, err := shardbus.StartWorker(patience(t), config, renamed)
	if err == nil {
		err = worker.RunUntilSignal(patience(t), time.Minute)
	}
	failsWith(t, err, "config_mismatch", "Balance")

	renamed.Version = 2
	renamed.UpgradeState = func(_ int, decode func(any) error) (any, error) {
		var old before
		err := decode(&old)
		return after{old.Balance}, err
	}
	expect(t, host(t, renamed, n.address).Entity("t", "a"), "show", nil, "{5}")
}

// Go tells by the width of the outermost map that a missing field is new, and was not omitted.
func TestAnAddedFieldKeepsItsInitialValueBesideACarriedOne(t *testing.T) {
	type first struct{ Count int }
	type second struct {
		Count int
		Note  string
	}
	type third struct {
		Count int
		Note  string
		Limit int `msgpack:",omitempty"`
	}
	older := editable(func(s *first, _ string) { s.Count++ })
	newer := editable(func(s *second, note string) { s.Note = note })
	newest := editable(func(*third, string) {})
	newest.New = func(string) third { return third{Limit: 50} }
	n := startNode(t, storeFlag(t))
	a := connect(t, n.address).Entity("t", "a")
	for _, release := range []shardbus.Hosted{older, newer, older} {
		during(t, n, release, func() { expect(t, a, "change", "x", nothing) })
	}
	host(t, newest, n.address)
	expect(t, a, "show", nil, "{2 x 50}")
}
