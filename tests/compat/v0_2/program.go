// A program written against the Go package of shardbus 0.2.0. Frozen: see ../README.md.
// It takes an address, a client key, a server key and the path of errors.txt.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"shardbus"
)

type Account struct {
	Total int `msgpack:"total"`
}

type entity = *shardbus.Entity[Account]

func expect(holds bool) {
	if !holds {
		panic("this held in shardbus 0.2.0 and no longer does")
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

func accountType(stops chan<- shardbus.Reason) *shardbus.Type[Account] {
	t := &shardbus.Type[Account]{
		Name: "go-account", Shards: 4, Persistence: shardbus.PersistEvents, SnapshotEvery: 2,
		OnDeactivate: func(_ context.Context, _ entity, reason shardbus.Reason) error {
			stops <- reason
			return nil
		},
	}
	shardbus.Apply(t, func(state *Account, amount int) { state.Total += amount })
	shardbus.Handle(t, "add", func(_ context.Context, e entity, amount int) (int, error) {
		check(e.Emit(amount))
		if e.State().Total < 0 {
			return 0, fmt.Errorf("%w: insufficient funds", shardbus.ErrInvalidArgument)
		}
		return e.State().Total, nil
	})
	shardbus.Handle(t, "later", func(ctx context.Context, e entity, amount int) (any, error) {
		timer := shardbus.Timer{Name: "cancelled", After: 1e6, Method: "add", Payload: amount}
		check(e.SetReminder(timer))
		check(e.CancelReminder(timer.Name))
		timer.Name = "stored"
		check(e.SetReminder(timer))
		timer.Name = "not stored"
		check(e.SetTimer(timer))
		return nil, e.Ref("go-account", e.ID()+"'s friend").Tell(ctx, "add", 1)
	})
	shardbus.Handle(t, "stop", func(_ context.Context, e entity, erase bool) (uint64, error) {
		if erase {
			return 0, e.Erase()
		}
		return e.Revision(), e.Passivate()
	})
	shardbus.HandleRead(t, "get", func(_ context.Context, e entity, _ any) (int, error) {
		return e.State().Total, nil
	})
	shardbus.HandleRead(t, "trace", func(ctx context.Context, _ entity, _ any) (string, error) {
		return shardbus.TraceFrom(ctx).State, nil
	})
	return t
}

func checkErrors(path string) {
	lines := strings.Split(strings.TrimSpace(string(must(os.ReadFile(path)))), "\n")
	for i, code := range codes {
		row := strings.Fields(lines[i])
		expect(row[0] == fmt.Sprint(uint16(code)) && row[1] == code.Error())
		expect(code.Retryable() == (row[2] != "no") && code.MayHaveHappened() == (row[3] == "true"))
	}
}

func main() {
	checkErrors(os.Args[4])
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	config := shardbus.Config{
		Addresses: os.Args[1:2], ClientKey: os.Args[2], ServerKey: os.Args[3], Logf: log.Printf}
	stops := make(chan shardbus.Reason, 100)
	worker := must(shardbus.StartWorker(ctx, config, accountType(stops)))
	client := must(shardbus.Connect(ctx, config))
	ann := client.Entity("go-account", "ann").WithRetry(shardbus.RetryPolicy{})
	total := func(of shardbus.Ref) int { return must(shardbus.Ask[int](ctx, of, "get", nil)) }

	for i := 0; i < 2; i++ {
		expect(must(shardbus.Ask[int](ctx, ann.WithOperation("first"), "add", 5)) == 5)
	}
	_, err := shardbus.Ask[int](ctx, ann.WithOperation("first"), "add", 6)
	expect(errors.Is(err, shardbus.ErrOperationConflict))
	check(ann.Tell(ctx, "later", 10))
	check(client.Flush(ctx))
	for total(ann) != 25 || total(worker.Entity("go-account", "ann's friend")) != 1 {
		time.Sleep(5 * time.Millisecond)
	}
	expect(must(shardbus.Ask[uint64](ctx, ann, "stop", false)) == 3)
	expect(total(ann) == 25 && <-stops == shardbus.ReasonRequested)
	var refusal *shardbus.Error
	_, err = shardbus.Ask[int](ctx, ann, "add", -100)
	expect(errors.As(err, &refusal) && refusal.Code == shardbus.ErrInvalidArgument)
	traced := shardbus.WithTrace(ctx, shardbus.Trace{
		Parent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00", State: "a=b"})
	expect(must(shardbus.Ask[string](traced, ann, "trace", nil)) == "a=b")
	expect(total(ann) == 25)
	must(shardbus.Ask[uint64](ctx, ann, "stop", true))
	expect(total(ann) == 0)
	check(client.Close(ctx))
	check(worker.Stop(ctx))
}
