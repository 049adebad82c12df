// Values against real nodes, and with the libraries that the package does not depend on.
package main

import (
	"bytes"
	"context"
	"os"
	"reflect"
	"testing"

	"github.com/shopspring/decimal"
	"github.com/vmihailenco/msgpack/v5"

	"runner/fixtures"
	"shardbus"
)

func expectEqual[R any](t *testing.T, to shardbus.Ref, method string, payload any, want R) {
	t.Helper()
	got, err := shardbus.Ask[R](patience(t), to, method, payload)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: got %+v, %v; want %+v", method, got, err, want)
	}
}

// during hosts a type for a while, so that the next host has to recover its entities.
func during(t *testing.T, n node, hosted shardbus.Hosted, run func()) {
	worker := host(t, hosted, n.address)
	run()
	check(t, worker.Stop(patience(t)))
}

func fixture(t *testing.T, name string) msgpack.RawMessage {
	data, err := os.ReadFile("fixtures/v0_2_" + name + ".msgpack")
	check(t, err)
	return data
}

var nothing struct{}

func TestValuesOfEveryKindAreRecovered(t *testing.T) {
	n := startNode(t, storeFlag(t))
	client := connect(t, n.address)
	a, ann := client.Entity("showcase", "a"), client.Entity("account", "ann")
	type forms struct {
		Price any `json:"price"`
		Key   any `json:"key"`
		Day   any `json:"day"`
		Seats any `json:"seats"`
	}
	want := forms{"12.50", sample().Key.String(), "2027-03-01", []any{"A1", "B2"}}
	during(t, n, showcases(), func() { expect(t, a, "put", sample(), nothing) })
	during(t, n, holder[any]("showcase"), func() { expectEqual(t, a, "get", nil, want) })
	during(t, n, showcases(), func() {
		expectEqual(t, a, "check", nil, []string{})
		expectEqual(t, a, "get", nil, want)
	})
	during(t, n, holder[line]("showcase"), func() {
		expectError(t, a, "get", nil, shardbus.ErrRecoveryFailed, `"smallest"`)
	})
	during(t, n, accounts(), func() {
		expect(t, ann, "deposit", 100, 100)
		expect(t, ann, "withdraw", 30, 70)
	})
	during(t, n, accounts(), func() { expect(t, ann, "get", nil, 70) })
}

func TestValuesArePortableOnRequest(t *testing.T) {
	n := startNode(t, storeFlag(t))
	worker, err := shardbus.StartWorker(patience(t), shardbus.Config{
		Addresses: []string{n.address}, PortableValues: true}, holder[[]decimal.NullDecimal]("t"),
		holder[map[string]struct{}]("sets"))
	check(t, err)
	a, prices := worker.Entity("t", "a"), []any{"12.50", "-0.010", "5E+3", "1E-999", nil}
	expect(t, a, "put", prices, nothing)
	expectEqual(t, a, "get", nil, prices)
	expectEqual[any](t, worker.Entity("echo", "e"), "echo", sample().Price, "12.50")
	b := connect(t, n.address).Entity("sets", "b")
	expect(t, b, "put", []string{"A1"}, nothing)
	check(t, worker.Stop(patience(t)))
	during(t, n, holder[[]string]("sets"), func() { expectEqual(t, b, "get", nil, []string{"A1"}) })
}

// A worker of 0.2.0 loads its states with the library.
func TestValuesAreStoredInFormsThatThePreviousReleaseReads(t *testing.T) {
	n, want := startNode(t, storeFlag(t)), fixtures.Stored()
	want.Huge.SetInt64(5)
	want.None, want.Discount = []int{}, decimal.NullDecimal{}
	a := connect(t, n.address).Entity("t", "a")
	during(t, n, holder[fixtures.Order]("t"), func() { expect(t, a, "put", want, nothing) })
	during(t, n, holder[msgpack.RawMessage]("t"), func() {
		data, err := shardbus.Ask[msgpack.RawMessage](patience(t), a, "get", nil)
		check(t, err)
		var got fixtures.Order
		decoder := msgpack.NewDecoder(bytes.NewReader(data))
		decoder.SetCustomStructTag("json")
		if err := decoder.Decode(&got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v; want %+v", got, err, want)
		}
	})
}

func TestValuesThatAreEqualRepeatAnOperation(t *testing.T) {
	n := startNode(t, storeFlag(t))
	host(t, holder[any]("t"), n.address)
	a := connect(t, n.address).Entity("t", "a").WithOperation("once")
	for i := 0; i < 40; i++ {
		expect(t, a, "put", object{"a": 1, "b": 2, "c": sample()}, nothing)
	}
	expectError(t, a, "put", object{"a": 1}, shardbus.ErrOperationConflict, "")
}

func journal[E any]() shardbus.Hosted {
	t := holder[E]("journal")
	t.Persistence = shardbus.PersistEvents
	shardbus.Apply(t, func(latest *E, event E) { *latest = event })
	shardbus.Handle(t, "put", func(_ context.Context, e *shardbus.Entity[E], event E) (any, error) {
		return nil, e.Emit(event)
	})
	return t
}

func TestValuesOfThePreviousReleaseStillLoad(t *testing.T) {
	n, orders := startNode(t, storeFlag(t)), holder[fixtures.Order]("state")
	orders.New = func(string) fixtures.Order { return fixtures.Order{Tries: 3} }
	orders.StrictState = true
	client := connect(t, n.address)
	for name, hosts := range map[string][2]shardbus.Hosted{
		"state":   {holder[msgpack.RawMessage]("state"), orders},
		"journal": {journal[msgpack.RawMessage](), journal[fixtures.Order]()}} {
		a := client.Entity(name, "a")
		during(t, n, hosts[0], func() { expect(t, a, "put", fixture(t, "stored"), nothing) })
		for range []string{"as it was stored", "as it is stored now"} {
			during(t, n, hosts[1], func() {
				expectEqual(t, a, "get", nil, fixtures.Stored())
				expect(t, a, "put", fixtures.Stored(), nothing)
			})
		}
	}
	expectEqual(t, client.Entity("echo", "e"), "echo", fixtures.Sample(), fixture(t, "message"))
}
