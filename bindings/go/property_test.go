package shardbus

import (
	"bytes"
	"container/list"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"regexp"
	"sync/atomic"
	"testing"
	"time"
	_ "time/tzdata"
)

type (
	movement  interface{ isMovement() }
	deposited struct{ Amount int }
	withdrawn struct{ Amount int }
	bonus     struct{ deposited } // has the method, but is no member
	remark    string
	link      struct{ Next *link }
	rounded   float64
	deadline  struct{ time.Time }
	forgetful struct{ kept, lost int }
	pairOf    struct {
		_msgpack struct{} `msgpack:",as_array"`
		A        int
		B        string
	}
)

func (deposited) isMovement()  {}
func (*withdrawn) isMovement() {}
func (remark) isMovement()     {}

func (r rounded) MarshalText() ([]byte, error)     { return []byte(fmt.Sprintf("%.1f", r)), nil }
func (r *rounded) UnmarshalText(text []byte) error { return errorOf(fmt.Sscan(string(text), r)) }

func (f forgetful) MarshalMsgpack() ([]byte, error)     { return marshal(f.kept) }
func (f *forgetful) UnmarshalMsgpack(data []byte) error { return decode(data, &f.kept) }

var _ = valid(0, Variant(map[string]movement{
	"Deposited": deposited{}, "Withdrawn": &withdrawn{}, "Remark": remark("")}))

var testZones = []*time.Location{time.UTC, time.Local, valid(time.LoadLocation("Europe/Paris")),
	time.FixedZone("", -9000), time.FixedZone("CET", 3600)}

// sampler makes random values of random types.
type sampler struct {
	*rand.Rand
	unsupported bool // the value has a part that may be refused
}

func pick[T any](s *sampler, choices ...T) T { return choices[s.Intn(len(choices))] }

func (s *sampler) key() any {
	n := int64(s.Uint64()) >> s.Intn(64)
	return pick[any](s, n, int(n), int8(n), int16(n), int32(n), uint(n), uint8(n), uint16(n),
		uint32(n), uint64(n), n > 0, float32(n)/3, float64(n)/3, float64(n), math.Inf(-1), "größer",
		"\xff", "", goKey, typeKey, time.Duration(n), time.Time{}, time.Unix(n>>26, 1).UTC())
}

// builtin returns a value that an `any` can store.
func (s *sampler) builtin() any {
	return pick(s, s.key(), s.key(), s.key(), pick[any](s, []byte{}, []byte{0, 255}, []string{"a"},
		[]any{s.key(), nil}, []any(nil), record{"a": s.key()}, record{goKey: []any{"int", 1}},
		map[any]any{s.key(): 1}, map[int]struct{}{1: {}, -1: {}}, map[string][]int{"a": nil},
		time.Unix(s.Int63n(1<<34)-1<<32, s.Int63n(1e9)).In(pick(s, testZones...))))
}

func (s *sampler) declared() any {
	return pick[any](s, remark("PAID"), time.March, [16]byte{1}, pairOf{struct{}{}, 7, "x"},
		[]movement{deposited{1}, &withdrawn{1}, remark("r"), nil}, link{&link{}},
		big.NewInt(-5), *new(big.Int).Lsh(big.NewInt(3), uint(s.Intn(99))), big.NewRat(1, 3),
		big.NewFloat(0.1), netip.MustParseAddr("::1"), net.ParseIP("::1"), rounded(0.5),
		valid(url.Parse("a://b/c?d")), forgetful{kept: 1}, map[deposited]int{{1}: 1, {2}: 2})
}

func (s *sampler) lossy() any {
	s.unsupported = true
	cycle, loop, counter := &link{}, []any{nil}, new(atomic.Int64)
	cycle.Next, loop[0] = cycle, loop
	counter.Add(1)
	return pick[any](s, cycle, loop, counter, 1i, func() {}, make(chan int), list.New(),
		[]error{errors.New("e")}, struct{ hidden int }{1}, stamped{Count: 1}, oneWay(1),
		rounded(0.25), forgetful{1, 2}, new(*int), map[*int]int{new(int): 1},
		map[float64]int{math.NaN(): 1}, map[time.Time]int{time.Unix(0, 0).In(testZones[3]): 1},
		[]movement{bonus{}}, []movement{&deposited{}}, []movement{(*withdrawn)(nil)},
		time.Date(10000, 1, 1, 0, 0, 0, 0, testZones[2]), []any{s.declared()}, []any{(*int)(nil)},
		deadline{time.Unix(0, 0).In(testZones[2])})
}

func (s *sampler) value(depth int) reflect.Value {
	if depth == 0 {
		inAny := func() any { return struct{ Any any }{s.builtin()} }
		return reflect.ValueOf(pick(s, s.builtin, s.builtin, inAny, inAny, s.declared, s.lossy)())
	}
	item := s.value(depth - 1)
	t, key := item.Type(), reflect.ValueOf(s.key())
	switch s.Intn(7) {
	case 0:
		empty := reflect.MakeSlice(reflect.SliceOf(t), 0, 0)
		return pick(s, reflect.Append(empty, item, item), empty, reflect.Zero(empty.Type()))
	case 1:
		array := reflect.New(reflect.ArrayOf(1, t)).Elem()
		array.Index(0).Set(item)
		return array
	case 2, 3:
		entries := reflect.MakeMap(reflect.MapOf(key.Type(), t))
		entries.SetMapIndex(key, item)
		entries.SetMapIndex(reflect.Zero(key.Type()), item)
		return entries
	case 4:
		s.unsupported = s.unsupported || isNil(item) && t.Kind() == reflect.Pointer
		return pick(s, copyOf(item).Addr(), reflect.Zero(reflect.PointerTo(t)))
	}
	other := s.value(depth - 1)
	tag := pick[reflect.StructTag](s, ``, `json:"-"`, `json:"a,omitempty"`, `msgpack:"B"`)
	if holdsNoData(t) {
		tag = ""
	}
	fields := reflect.New(reflect.StructOf([]reflect.StructField{
		{Name: "A", Type: t, Tag: tag}, {Name: "B", Type: other.Type()}})).Elem()
	fields.Field(0).Set(item)
	fields.Field(1).Set(other)
	return fields
}

func TestRandomValuesComeBackOrAreRefused(t *testing.T) {
	for seed := int64(0); seed < 5000; seed++ {
		s := &sampler{Rand: rand.New(rand.NewSource(seed))}
		v := copyOf(s.value(s.Intn(5)))
		how := storing
		how.strict, how.portable = seed%2 == 0, seed%3 == 0
		var data []byte
		err := checkStorable(v.Type(), nil, true)
		if err == nil {
			data, err = how.encode(v)
		}
		if err != nil && !s.unsupported {
			t.Fatalf("seed %d: a supported value was refused: %v", seed, err)
		} else if err != nil {
			continue
		}
		loaded := reflect.New(v.Type())
		err = how.decode(data, loaded.Interface())
		if err != nil || !reflect.DeepEqual(v.Interface(), loaded.Elem().Interface()) {
			t.Fatalf("seed %d: %#v came back as %#v, %v", seed, v, loaded.Elem(), err)
		}
		if !bytes.Equal(data, valid(how.encode(loaded.Elem()))) {
			t.Fatalf("seed %d: an equal value has other bytes", seed)
		}
	}
}

// Version 0.2.0 left messages to the library. Its receivers and operation ids rely on those forms.
func TestRandomMessagesKeepTheFormsOfTheLibrary(t *testing.T) {
	// The library loses the names of members, one of two fields with one key, and opaque structs
	// under omitempty.
	changed := regexp.MustCompile(`movement|msgpack:|(big.Int|forgetful|netip.Addr) "json`)
	for seed := int64(0); seed < 2000; seed++ {
		s := &sampler{Rand: rand.New(rand.NewSource(seed))}
		v := copyOf(s.value(s.Intn(4))).Addr()
		if s.unsupported || changed.MatchString(v.Type().String()) {
			continue
		}
		got := valid(encode(v.Interface(), false))
		if want, err := marshal(v.Interface()); err == nil &&
			(len(got) != len(want) || !sameValue(got, want)) {
			t.Fatalf("seed %d: %#v is %x instead of %x", seed, v.Elem(), got, want)
		}
		if err := decode(got, reflect.New(v.Type()).Interface()); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
