// A program written against the Go package of shardbus 0.3.0. Frozen: see ../README.md.
// It takes the address of a testing node.
package main

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"shardbus"
)

type Show struct {
	Seats   map[string]struct{} `msgpack:"seats"`
	GivenUp string              `msgpack:"given_up"`
}

type Event interface{ apply(*Show) }
type Sold struct{ Seat string }
type GaveUp struct{ Method string }
type entity = *shardbus.Entity[Show]

func (e Sold) apply(show *Show)   { show.Seats[e.Seat] = struct{}{} }
func (e GaveUp) apply(show *Show) { show.GivenUp = e.Method }

var attempts atomic.Int32

func expect(holds bool) {
	if !holds {
		panic("this held in shardbus 0.3.0 and no longer does")
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func showType() *shardbus.Type[Show] {
	check(shardbus.Variant(map[string]Event{"Sold": Sold{}, "GaveUp": GaveUp{}}))
	t := &shardbus.Type[Show]{
		Name: "show", Shards: 2, Persistence: shardbus.PersistEvents, StrictState: true,
		MaxConcurrency: 8, Coalesce: []string{"get"}, Cancellable: []string{"sell"},
		Redelivery: &shardbus.Redelivery{MaxAttempts: 2},
		New:        func(string) Show { return Show{Seats: map[string]struct{}{}} },
		View:       func(show *Show) any { return map[string]int{"sold": len(show.Seats)} },
		OnDeadLetter: func(_ ctx, e entity, letter shardbus.DeadLetter) error {
			return e.Emit(GaveUp{letter.Method})
		},
	}
	shardbus.Apply(t, func(show *Show, event Event) { event.apply(show) })
	shardbus.Handle(t, "sell", func(c ctx, e entity, seat string) (any, error) {
		if _, taken := e.State().Seats[seat]; taken {
			return nil, shardbus.Reject("seat_taken", seat)
		}
		check(e.Emit(Sold{seat}))
		return nil, e.Ref("show", "bank").Tell(c, "charge", 5)
	})
	shardbus.Handle(t, "charge", func(c ctx, _ entity, _ int) (any, error) {
		if caller, _ := shardbus.CallerFrom(c); caller.ID == "rock" && shardbus.MessageID(c) != "" {
			attempts.Add(1)
		}
		return nil, errors.New("the bank is closed")
	})
	shardbus.HandleRead(t, "get", func(_ ctx, e entity, _ any) (Show, error) {
		return *e.State(), nil
	})
	return t
}

func main() {
	c, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	config := shardbus.Config{Addresses: os.Args[1:], PortableValues: true, MaxPause: time.Minute}
	worker := must(shardbus.StartWorker(c, config, showType()))
	client := must(shardbus.Connect(c, config))
	rock, node := client.Entity("show", "rock"), client.Entity("$node", "")

	watch := shardbus.Watch[Show](c, rock, "get", nil)
	expect(watch.Next() && len(watch.Value().Seats) == 0)
	must(shardbus.Ask[any](c, rock, "sell", "a1"))
	expect(watch.Next() && len(watch.Value().Seats) == 1)
	watch.Close()
	var rejected *shardbus.Rejected
	var seat string
	_, err := shardbus.Ask[any](c, rock, "sell", "a1")
	expect(errors.As(err, &rejected) && rejected.Reason == "seat_taken")
	expect(rejected.Details(&seat) == nil && seat == "a1")
	must(shardbus.Ask[int64](c, node, "test_advance", map[string]int{"ms": 60_000}))
	must(shardbus.Ask[int64](c, node, "test_crash", nil))
	plain := must(shardbus.Ask[map[string]any](c, rock, "get", nil))
	expect(attempts.Load() == 2 && plain["given_up"] == "charge")
	expect(plain["seats"].([]any)[0] == "a1")
	rows := shardbus.Query[map[string]int](c, client, "show", shardbus.QueryOptions{
		Where: []shardbus.Comparison{{Field: "sold", Operator: ">=", Value: 1}}, OrderBy: "sold"})
	expect(rows.Next() && rows.Value().ID == "rock" && rows.Value().View["sold"] == 1)
	expect(!rows.Next() && rows.Err() == nil)
	check(client.Close(c))
	check(worker.Stop(c))
	expect(len(worker.LostStates()) == 0 && shardbus.ErrRejected == 44)
}
