package main

import (
	"context"
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/shopspring/decimal"

	"shardbus"
)

type (
	stage string
	level int
	date  struct{ year, month, day int } // Go has none of its own
	pair  struct {
		_msgpack struct{} `msgpack:",as_array"`
		Number   int
		Text     string
	}
	line struct {
		Qty int `msgpack:"qty"`
	}

	payment interface{}
	card    struct {
		Last4 string `msgpack:"last4"`
	}
	cash struct {
		Amount int64 `msgpack:"amount"`
	}

	movement  interface{ change() int64 }
	deposited cash
	withdrawn cash
)

func (d deposited) change() int64 { return d.Amount }
func (w withdrawn) change() int64 { return -w.Amount }

func (d date) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%04d-%02d-%02d", d.year, d.month, d.day), nil
}

func (d *date) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "%d-%d-%d", &d.year, &d.month, &d.day)
	return err
}

type showcase struct {
	Smallest int64               `msgpack:"smallest"`
	Largest  uint64              `msgpack:"largest"`
	Ratio    float64             `msgpack:"ratio"`
	Whole    float64             `msgpack:"whole"`
	Flag     bool                `msgpack:"flag"`
	Text     string              `msgpack:"text"`
	Blob     []byte              `msgpack:"blob,portable"`
	At       time.Time           `msgpack:"at"`
	Day      date                `msgpack:"day,portable"`
	Wait     time.Duration       `msgpack:"wait"`
	Price    decimal.Decimal     `msgpack:"price,portable"`
	Key      uuid.UUID           `msgpack:"key,portable"`
	Stage    stage               `msgpack:"stage"`
	Level    level               `msgpack:"level"`
	Seats    map[string]struct{} `msgpack:"seats,portable"`
	Pair     pair                `msgpack:"pair"`
	Lines    map[int]line        `msgpack:"lines,portable"`
	Note     *string             `msgpack:"note"`
	Coupon   *string             `msgpack:"coupon"`
	Payments []payment           `msgpack:"payments,portable"`
}

func sample() showcase {
	coupon := "c"
	return showcase{Smallest: math.MinInt64, Largest: math.MaxUint64, Ratio: 2.5, Whole: 2,
		Flag: true, Text: "größer", Blob: []byte{0, 255}, Day: date{2027, 3, 1},
		At: time.Date(2027, 3, 1, 18, 30, 0, 123e6, time.UTC), Wait: 90500 * time.Millisecond,
		Price: decimal.New(1250, -2), Key: uuid.MustParse("123e4567-e89b-12d3-a456-426614174000"),
		Stage: "PAID", Level: 2, Seats: map[string]struct{}{"A1": {}, "B2": {}},
		Pair: pair{struct{}{}, 7, "x"}, Lines: map[int]line{3: {7}}, Coupon: &coupon,
		Payments: []payment{card{"4242"}, cash{5}}}
}

func (s showcase) differences() []string {
	s.At = s.At.UTC() // the timestamps of other languages have no location
	got, want, names := reflect.ValueOf(s), reflect.ValueOf(sample()), []string{}
	for i := 0; i < got.NumField(); i++ {
		if !reflect.DeepEqual(got.Field(i).Interface(), want.Field(i).Interface()) {
			names = append(names, strings.ToLower(got.Type().Field(i).Name))
		}
	}
	return names
}

func valueTypes() []shardbus.Hosted { return []shardbus.Hosted{showcases(), accounts()} }

// holder is a type whose state is set by "put" and returned by "get".
func holder[S any](name string) *shardbus.Type[S] {
	t := &shardbus.Type[S]{Name: name, Shards: 16, Persistence: shardbus.PersistState}
	shardbus.Handle(t, "put", func(_ context.Context, e *shardbus.Entity[S], s S) (any, error) {
		*e.State() = s
		return nil, nil
	})
	shardbus.HandleRead(t, "get", func(_ context.Context, e *shardbus.Entity[S], _ any) (S, error) {
		return *e.State(), nil
	})
	return t
}

func showcases() shardbus.Hosted {
	type entity = *shardbus.Entity[showcase]
	must(shardbus.Variant(map[string]payment{"Card": card{}, "Cash": cash{}}))
	t := holder[showcase]("showcase")
	shardbus.Handle(t, "fill", func(_ context.Context, e entity, _ any) (any, error) {
		*e.State() = sample()
		return nil, nil
	})
	shardbus.HandleRead(t, "check", func(_ context.Context, e entity, _ any) ([]string, error) {
		return e.State().differences(), nil
	})
	return t
}

func accounts() shardbus.Hosted {
	type entity = *shardbus.Entity[int64]
	must(shardbus.Variant(map[string]movement{"Deposited": deposited{}, "Withdrawn": withdrawn{}}))
	t := &shardbus.Type[int64]{Name: "account", Shards: 16, Persistence: shardbus.PersistEvents,
		SnapshotEvery: -1}
	shardbus.Apply(t, func(balance *int64, event movement) { *balance += event.change() })
	shardbus.Handle(t, "deposit", func(_ context.Context, e entity, amount int64) (int64, error) {
		err := e.Emit(deposited{amount})
		return *e.State(), err
	})
	shardbus.Handle(t, "withdraw", func(_ context.Context, e entity, amount int64) (int64, error) {
		err := e.Emit(withdrawn{amount})
		return *e.State(), err
	})
	shardbus.HandleRead(t, "get", func(_ context.Context, e entity, _ any) (int64, error) {
		return *e.State(), nil
	})
	return t
}
