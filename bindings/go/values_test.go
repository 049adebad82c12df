package shardbus

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
)

func roundTrip[T any](value any) (result T, err error) {
	data, _ := encode(value, false)
	err = decodePayload(data, &result)
	return result, err
}

func errorOf[T any](_ T, err error) error { return err }

func TestIntegersAreNeverTruncated(t *testing.T) {
	type item struct {
		Count *uint8 `json:"count,omitempty"`
	}
	for i, err := range []error{
		errorOf(roundTrip[int64](uint64(math.MaxUint64))),
		errorOf(roundTrip[uint64](-1)),
		errorOf(roundTrip[int8](-129)),
		errorOf(roundTrip[map[uint8]string](map[int]string{256: "a"})),
		errorOf(roundTrip[[]map[uint64]bool]([]map[int]bool{{-1: true}})),
		errorOf(roundTrip[item]([]int{256})),
		errorOf(roundTrip[float32](1e300)),
		errorOf(roundTrip[map[string][]item](map[string]any{"a": []any{
			map[string]int{"count": 256}}})),
	} {
		if err == nil || !strings.Contains(err.Error(), "does not fit") {
			t.Errorf("case %d: %v", i, err)
		}
	}
	if got, err := roundTrip[item](map[string]int{"count": 255}); err != nil || *got.Count != 255 {
		t.Error(got, err)
	}
}

func TestFloatsTakeEveryNumber(t *testing.T) {
	type point struct {
		X    float32
		Rest []float32
		Wide float64
		Any  any
		Keys map[int8]*float32
	}
	got, err := roundTrip[point](map[string]any{"X": 0.1, "Wide": uint64(1 << 63), "Any": 0.1,
		"Rest": []any{-3, float32(1.5), math.Inf(1), uint64(1 << 63)},
		"Keys": map[int]float64{-128: 2.5}})
	half := float32(2.5)
	want := point{0.1, []float32{-3, 1.5, float32(math.Inf(1)), 1 << 63}, 1 << 63, 0.1,
		map[int8]*float32{-128: &half}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Error(got, err)
	}
}

func TestMissingPayloadsAreNotZero(t *testing.T) {
	for i, err := range []error{decodePayload(nil, new(int)), errorOf(roundTrip[float64](nil)),
		errorOf(roundTrip[string](nil)), errorOf(roundTrip[bool](nil))} {
		if err == nil || !strings.Contains(err.Error(), "no value") {
			t.Errorf("case %d: %v", i, err)
		}
	}
	for i, err := range []error{errorOf(roundTrip[*int](nil)), errorOf(roundTrip[any](nil)),
		errorOf(roundTrip[struct{}](nil)), errorOf(roundTrip[[]int](nil))} {
		if err != nil {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestHostilePayloadsFail(t *testing.T) {
	for _, data := range []string{"\xdd\xff\xff\xff\xff", strings.Repeat("\x91", maxPayload)} {
		if err := decode([]byte(data), new(any)); err == nil {
			t.Errorf("%.10x was accepted", data)
		}
	}
	if err := decode([]byte("\x81\x90\x01"), new(map[any]any)); err == nil {
		t.Error("an array was accepted as a key")
	}
}

func TestMapOrderIsNoChange(t *testing.T) {
	first := []byte{0x82, 1, 1, 2, 2}
	if !sameValue(first, []byte{0x82, 2, 2, 1, 1}) || sameValue(first, []byte{0x82, 1, 2, 2, 1}) {
		t.Error("maps must compare by content")
	}
}

type stamped struct {
	time.Time
	Count int
}

type oneWay int

func (oneWay) MarshalText() ([]byte, error) { return []byte("one"), nil }

func TestValuesThatCannotBeEncodedFail(t *testing.T) {
	type tree struct {
		Parent   *tree
		Children []*tree
	}
	root, loop := &tree{}, map[string]any{}
	root.Children, loop["self"] = []*tree{{}, {}}, loop
	if _, err := stored(root); err != nil {
		t.Error(err)
	}
	root.Children[1].Parent = root
	for _, cyclic := range []any{root, loop} {
		if _, err := encode(cyclic, false); err == nil || !strings.Contains(err.Error(), "cyclic") {
			t.Errorf("%T: %v", cyclic, err)
		}
	}
	hiding := object{kind: &kind{saving: storing},
		state: &map[string]any{"a": struct{ count int }{1}}}
	if _, err := hiding.save(); err == nil || !strings.Contains(err.Error(), "count") {
		t.Error(err)
	}
}

func TestStoredFieldsAreNeverDropped(t *testing.T) {
	type Base struct {
		ID int `json:"base_id"`
	}
	type account struct {
		Base
		ID    int `msgpack:"id,alias:number"`
		Lines []struct{ Price int }
	}
	k, _ := (&Type[account]{Name: "t", Persistence: PersistState}).compile(Config{})
	load := func(state map[string]any) error {
		data, _ := encode(state, false)
		return (&object{kind: k}).recover(pack(1, 1, 1, data, []any{}))
	}
	if err := load(map[string]any{"base_id": 1, "number": 2, "$type": "account"}); err != nil {
		t.Error(err)
	}
	newer := map[string]any{"Lines": []any{map[string]int{"Price": 1, "Tax": 2}}}
	if err := load(newer); err == nil || !strings.Contains(err.Error(), `"Tax"`) {
		t.Error(err)
	}
	if _, err := roundTrip[account](newer); err != nil {
		t.Error("a payload may have unknown fields:", err)
	}
}

func TestStatesThatWouldLoseDataAreRejected(t *testing.T) {
	type hidden struct{ count int }
	type good struct {
		At    time.Time
		Next  *good
		cache hidden `msgpack:"-"`
	}
	_ = good{}.cache.count
	if _, err := (&Type[good]{Name: "t"}).compile(Config{}); err != nil {
		t.Error(err)
	}
	for _, bad := range []Hosted{&Type[map[string][]hidden]{Name: "t"},
		&Type[map[hidden]int]{Name: "t"}, &Type[stamped]{Name: "t"}, &Type[[]oneWay]{Name: "t"},
		&Type[struct{ Shape fmt.Stringer }]{Name: "t"}} {
		if _, err := bad.compile(Config{}); err == nil || !strings.Contains(err.Text, `msgpack:"-"`) {
			t.Errorf("%T: %v", bad, err)
		}
	}
}

func TestErrorsOfHandlers(t *testing.T) {
	for err, want := range map[error]string{
		errors.New("bad \xff"):                            "handler_failed: bad ?",
		fmt.Errorf("%w: no", ErrRevisionConflict):         "revision_conflict: no",
		&Error{Code: 999, Text: "own"}:                    "error_999: own",
		fmt.Errorf("nested: %w", fail(ErrOverloaded, "")): "handler_failed: nested: overloaded",
	} {
		if got, _ := forCaller(err); got.Error() != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if err := fail(ErrTimeout, ""); !errors.Is(err, ErrTimeout) ||
		!errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		t.Error("a timeout must match its code and the context's error")
	}
}

func TestBadConfigurations(t *testing.T) {
	for _, text := range []string{"", "host", "udp://h:1", "h:0", "h:65536", "::1:7400", "*:1"} {
		if _, err := parseAddresses([]string{text}); err == nil || err.Code != ErrBadAddress {
			t.Errorf("%q: %v", text, err)
		}
	}
	if got, err := parseAddresses([]string{"TCP://[::1]:1, h:2", "h:3"}); len(got) != 3 {
		t.Error(got, err)
	}
	for _, keys := range [][2]string{{"go.mod", ""}, {"go.mod", "go.mod"}, {"missing", "."}} {
		if _, err := loadKeyring(keys[0], keys[1]); err == nil || err.Code != ErrInvalidArgument {
			t.Errorf("%v: %v", keys, err)
		}
	}
}
