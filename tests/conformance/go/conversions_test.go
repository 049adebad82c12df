// What release 0.2.0 stored correctly, or converted as it documented.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/url"
	"testing"
	"time"

	"shardbus"
)

func TestValuesHiddenFromJSONAreLeftOutIfTheyCannotBeStored(t *testing.T) {
	type branch struct {
		Parent   *branch `json:"-"`
		Children []*branch
	}
	type row struct {
		_msgpack struct{}   `msgpack:",as_array"`
		Log      log.Logger `json:"-"`
		Count    int
	}
	type service struct {
		Log   *log.Logger `json:"-"`
		Out   io.Writer   `json:"-"`
		Any   any         `json:"-"`
		cache int         `json:"-"`
		Card  any         `json:"-"`
		Root  *branch
		Row   *row
	}
	n := startNode(t, storeFlag(t))
	s := newHarness(t, n, &shardbus.Type[service]{
		New: func(string) service { return service{Log: log.Default(), Any: log.Default()} }})
	for range []int{1, 2} {
		s.write(func(v *service) {
			v.Out, v.cache, v.Root = io.Discard, 1, &branch{}
			v.Root.Children = []*branch{{Parent: v.Root}, {Parent: v.Root}}
			v.Card = box[string]{"4111"}
			v.Row = &row{_msgpack: nothing, Count: 3}
		})
	}
	got := s.recovered()
	same(t, got.Log, log.Default())
	same(t, got.Card == nil, true)
	same(t, fmt.Sprint(got.Out, got.cache, len(got.Root.Children), got.Row.Count), "<nil> 0 2 3")
	for _, name := range []string{"service.Log", ".Out", ".Any", ".cache", ".Parent"} {
		s.logged(1, name, "is left out")
	}
	_, err := tryHarness(t, n, &shardbus.Type[service]{StrictState: true})
	failsWith(t, err, "service.Row.Log")
}

func TestValuesHiddenFromJSONAreStoredWithAWarning(t *testing.T) {
	type card struct {
		Number string `json:"-"`
		Holder string `json:"-" msgpack:"Holder"`
	}
	s := newHarness(t, startNode(t, storeFlag(t)), &shardbus.Type[[]card]{})
	s.logged(1, "card.Number", `msgpack:"-"`, `msgpack:"Number"`)
	s.write(func(v *[]card) { *v = []card{{"4111", "ann"}} })
	same(t, s.recovered()[0], card{"4111", "ann"})
	s.logged(1)
}

type box[T any] struct{ Content T }

func converts[T any](t *testing.T, n node, value T, want string) {
	t.Run(fmt.Sprintf("%T", value), func(t *testing.T) {
		s, put := newHarness(t, n, &shardbus.Type[box[T]]{}), func(b *box[T]) { b.Content = value }
		s.write(put)
		s.write(put)
		same(t, fmt.Sprint(s.recovered().Content), want)
		s.logged(1, ".Content")
		s.logged(1)
		strict := newHarness(t, n, &shardbus.Type[box[T]]{StrictState: true})
		failsWith(t, strict.with("write", put), ".Content")
	})
}

type memoised struct {
	text  string
	cache int
	Lost  int
}

func (m memoised) MarshalText() ([]byte, error)     { return []byte(m.text), nil }
func (m *memoised) UnmarshalText(text []byte) error { m.text = string(text); return nil }

func TestValuesAreConvertedWithOneWarningUnlessStrict(t *testing.T) {
	type point struct {
		X    int
		Y    int `json:"y,omitempty"`
		Tags []string
	}
	n, far := startNode(t, storeFlag(t)), time.Unix(1<<38, 0)
	link, err := url.Parse("https://example.com/a b#c d")
	check(t, err)
	converts[any](t, n, point{X: 1}, "map[Tags:<nil> X:1]")
	converts(t, n, object{"a": []*point{{1, 2, []string{"b"}}}}, "map[a:[map[Tags:[b] X:1 y:2]]]")
	converts[any](t, n, time.March, "3")
	converts(t, n, link, link.String())
	converts(t, n, memoised{text: "a", cache: 1}, "{a 0 0}")
	converts(t, n, far.In(time.FixedZone("", 60)), far.String())
	converts(t, n, map[time.Time]int{time.Unix(0, 0).In(time.FixedZone("Z", 60)): 1},
		"map[1970-01-01 00:01:00 +0001 Z:1]")
}

func TestValuesThatLoseDataAreStillRefused(t *testing.T) {
	s := newHarness(t, startNode(t, storeFlag(t)), &shardbus.Type[box[any]]{})
	for _, lossy := range []any{memoised{Lost: 1}, box[any]{struct{ count int }{1}}, func() {},
		map[[1]int]int{{1}: 1}} {
		failsWith(t, s.with("write", func(b *box[any]) { b.Content = lossy }), ".Content")
	}
}

func TestValuesOfEventsGoToTheLastApply(t *testing.T) {
	hosted := &shardbus.Type[int]{Persistence: shardbus.PersistEvents}
	shardbus.Apply(hosted, func(*int, string) {})
	shardbus.Apply(hosted, func(total *int, amount int) { *total += amount })
	s := newHarness(t, startNode(t, storeFlag(t)), hosted)
	s.emit(2)
	failsWith(t, s.call("write", func(_ context.Context, e *shardbus.Entity[int]) error {
		return e.Emit("a")
	}), "takes a string")
	same(t, s.recovered(), 2)
	s.logged(1, "call Apply once")
}
