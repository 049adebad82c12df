package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/shopspring/decimal"
	"github.com/vmihailenco/msgpack/v5"

	"shardbus"
)

func echoes[S, P any](t *shardbus.Type[S], method string) {
	shardbus.HandleRead(t, method, func(_ context.Context, _ *shardbus.Entity[S], p P) (P, error) {
		return p, nil
	})
}

func writes[S, P any](t *shardbus.Type[S], method string, run func(*shardbus.Entity[S], P) error) {
	shardbus.Handle(t, method, func(_ context.Context, e *shardbus.Entity[S], p P) (any, error) {
		return nil, run(e, p)
	})
}

type Memo struct{ Note string }

type transfer struct {
	*Memo
	Amount int64               `msgpack:"amount"`
	Tags   map[string]struct{} `msgpack:"tags"`
	Parts  []struct{ N int }   `msgpack:"parts"`
}

func TestADefinedTypeValidatesItsMessages(t *testing.T) {
	n, defined := startNode(t, storeFlag(t)), shardbus.Define[int]("t")
	literal := &shardbus.Type[int]{Name: "literal"}
	for _, each := range []*shardbus.Type[int]{defined, literal} {
		echoes[int, transfer](each, "transfer")
		echoes[int, string](each, "text")
		echoes[int, time.Time](each, "time")
		host(t, each, n.address)
	}
	client := connect(t, n.address)
	ask := func(typeName, method string, payload any) error {
		_, err := shardbus.Ask[any](patience(t), client.Entity(typeName, "a"), method, payload)
		return err
	}
	for _, good := range []any{nil, transfer{}, object{"amount": 5}, transfer{Memo: &Memo{"x"}}} {
		check(t, ask("t", "transfer", good))
	}
	failsWith(t, ask("t", "transfer", object{"amount": "five"}), "decode_failed", ".amount: text")
	for _, bad := range []struct {
		method  string
		payload any
		text    string
	}{
		{"transfer", object{"amont": 5}, `"amont"; send only {Note, amount, tags, parts}`},
		{"transfer", object{"amount": nil}, ".amount: nil"},
		{"transfer", object{"parts": []any{object{"M": 1}}}, `.parts[0]: there is no parameter "M"`},
		{"transfer", object{"Memo": object{}}, `no parameter "Memo"`},
		{"transfer", []any{}, "an array"},
		{"text", []byte("x"), "a byte string"},
		{"time", nil, "nil does not fit time.Time"},
	} {
		failsWith(t, ask("t", bad.method, bad.payload), "decode_failed", bad.text)
		check(t, ask("literal", bad.method, bad.payload))
	}
}

func TestADefinedTypeWritesPortableValues(t *testing.T) {
	n, defined := startNode(t, storeFlag(t)), shardbus.Define[int]("t")
	price, seen := decimal.RequireFromString("12.50"), make(chan any, 2)
	writes(defined, "note", func(_ *shardbus.Entity[int], p any) error { seen <- p; return nil })
	reply := func(ctx context.Context, e *shardbus.Entity[int], _ any) (any, error) {
		_ = e.Ref("t", "b").Tell(ctx, "note", price)
		return price, e.SetReminder(shardbus.Timer{Method: "note", Payload: price})
	}
	shardbus.Handle(defined, "price", reply)
	expect(t, host(t, defined, n.address).Entity("t", "a"), "price", nil, "12.50")
	for i := 0; i < 2; i++ {
		text, _ := (<-seen).(string)
		same(t, text, "12.50")
	}
}

func declaredBy(t *testing.T, hosted shardbus.Hosted) object {
	var worker *shardbus.Worker
	n := playNode(t, func(address string) { worker = host(t, hosted, address) })
	n.say(kindGoodbye)
	check(t, worker.Stop(patience(t)))
	return n.hello["behaviours"].(object)["t"].(object)
}

func TestTheDefaultsOfDefineCanBeChanged(t *testing.T) {
	type defined = *shardbus.Type[int]
	for want, changes := range map[string][]func(defined){
		"1 300000": {func(defined) {}},
		"2 300000": {func(d defined) { shardbus.Apply(d, func(*int, int) {}) }},
		"0 0":      {func(d defined) { d.Persistence = shardbus.PersistNone }},
		"1 1000":   {func(d defined) { d.IdleTimeout = time.Second }},
		"1 0":      {func(d defined) { d.IdleTimeout = -1 }, func(d defined) { d.Remember = true }},
	} {
		for _, change := range changes {
			d := shardbus.Define[int]("t")
			change(d)
			same(t, d.StrictState, true)
			keys := declaredBy(t, d)
			same(t, fmt.Sprint(keys["persistence"], keys["idle_timeout_ms"]), want)
		}
	}
}

func (n *scriptedNode) end(kind int, code shardbus.Code, text string) {
	n.send([]any{kind, 0, nil, object{"code": uint16(code), "text": text}})
}

func TestAWorkerThatIsRefusedAfterItsStartEndsWithTheReason(t *testing.T) {
	const reason = "it removes the state field `balance`"
	var worker *shardbus.Worker
	n := playNode(t, func(address string) { worker = host(t, shardbus.Define[int]("t"), address) })
	result := later(func() error { return worker.RunUntilSignal(patience(t), time.Minute) })
	n.end(kindNoSession, shardbus.ErrNoSession, reason)
	n.next(kindHello)
	n.end(kindReject, shardbus.ErrConfigMismatch, reason)
	failsWith(t, <-result, "config_mismatch", reason)
	failsWith(t, worker.Stop(patience(t)), "config_mismatch", reason)
}

func TestAWorkerThatIsDismissedForItsReleaseEndsWithTheReason(t *testing.T) {
	var worker *shardbus.Worker
	n := playNode(t, func(address string) { worker = host(t, shardbus.Define[int]("t"), address) })
	n.end(kindNoSession, shardbus.ErrConfigMismatch, "why")
	failsWith(t, worker.RunUntilSignal(patience(t), time.Minute), "config_mismatch: why")
}

// packedByCtl returns what shardbusctl makes of JSON, by sending it to the method "raw".
func packedByCtl(t *testing.T, n node, text []byte, seen <-chan []byte) []byte {
	program := filepath.Join(os.Getenv("SHARDBUS_BIN_DIR"), "shardbusctl")
	ctl := exec.CommandContext(patience(t), program,
		"--node", n.address, "ask", "t", "a", "raw", string(text))
	ctl.Env = programEnvironment()
	if output, err := ctl.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return <-seen
}

func TestDescribeGivesTheReleaseOfTheWorker(t *testing.T) {
	type row struct {
		At    time.Time
		Data  []byte
		Price decimal.Decimal
		ID    uuid.UUID
		Ratio float64
		Inner struct{ Z, A []int }
		Next  *row
	}
	n, defined, seen := startNode(t, storeFlag(t)), shardbus.Define[row]("t"), make(chan []byte, 1)
	shardbus.Apply(defined, func(*row, transfer) {})
	shardbus.View(defined, func(r *row) Memo { return Memo{} })
	echoes[row, row](defined, "row")
	writes(defined, "raw", func(_ *shardbus.Entity[row], p msgpack.RawMessage) error {
		seen <- p
		return nil
	})
	defined.Version, defined.Coalesce = 3, []string{"row"}
	defined.OnDeadLetter = func(context.Context, *shardbus.Entity[row], shardbus.DeadLetter) error {
		return nil
	}
	admin := host(t, defined, n.address).Entity("$node", "")
	text, err := shardbus.Describe(defined)
	check(t, err)
	var byName map[string]json.RawMessage
	check(t, json.Unmarshal(text, &byName))
	fromFile := packedByCtl(t, n, byName["t"], seen)
	running, err := shardbus.Ask[object](patience(t), admin, "describe", object{"type": "t"})
	check(t, err)
	same(t, fmt.Sprint(running["view"]), "Memo{Note: str}")
	checked, err := shardbus.Ask[object](patience(t), admin, "check_release",
		object{"type": "t", "description": fromFile})
	check(t, err)
	same(t, checked["release"].(string), running["release"].(string))

	_, err = shardbus.Describe(defined, shardbus.Define[int]("t"))
	failsWith(t, err, "invalid_argument", "two types are named t")
}
