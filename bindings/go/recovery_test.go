package shardbus

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

type record = map[string]any

func stored[S any](state S) ([]byte, error) {
	k, err := (&Type[S]{Name: "t", Persistence: PersistState, StrictState: true}).compile(Config{})
	if err != nil {
		return nil, err
	}
	return (&object{kind: k, state: &state}).save()
}

// recovered loads data of version 1.
func recovered[S any](hosted Type[S], state []byte, events ...[]byte) (none S, _ error) {
	hosted.Name, hosted.Persistence = "t", PersistState
	k, problem := hosted.compile(Config{})
	if problem != nil {
		return none, problem
	}
	o, journal := object{kind: k}, []any{}
	for _, event := range events {
		journal = append(journal, []any{1, event})
	}
	if err := o.recover(pack(1, 1, 1, state, journal)); err != nil {
		return none, err
	}
	return *o.state.(*S), nil
}

func valid[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func startingWith[S any](initial S) Type[S] {
	return Type[S]{New: func(string) S { return initial }}
}

func loadsAs[S, Old any](t *testing.T, hosted Type[S], old Old, want S) {
	t.Helper()
	if got, err := recovered(hosted, valid(stored(old))); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, %v; want %#v", got, err, want)
	}
}

func comesBack[S any](t *testing.T, initial, state S) {
	t.Helper()
	loadsAs(t, startingWith(initial), state, state)
}

func refused(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(clip(err.Error()), text) {
			t.Errorf("got %v, want an error with %q", err, text)
		}
	}
}

func TestJSONTagsDoNotChangeWhatIsRecovered(t *testing.T) {
	type user struct {
		Hash  string      `json:"-"`
		Tries int         `json:"tries,omitempty"`
		Roles []string    `json:"roles,omitempty"`
		Lock  *sync.Mutex `json:"-"`
	}
	comesBack(t, user{Tries: 3}, user{Hash: "secret", Roles: []string{}})
	if sent := valid(roundTrip[record](user{Hash: "secret"})); len(sent) > 0 {
		t.Error("a message must leave out", sent)
	}
	if valid(roundTrip[user](record{"Hash": "chosen"})).Hash != "" {
		t.Error("a message set a hidden field")
	}
	refused(t, errorOf(stored(struct {
		secret string `json:"-"`
	}{"s"})), ".secret", "export it")
}

func TestAddedFieldsKeepTheirInitialValues(t *testing.T) {
	type limits struct{ Daily, Monthly int }
	type first struct{ Limits struct{ Daily int } }
	type second struct {
		Limits *limits
		Holds  map[string]int
		Tries  int         `json:"tries,omitempty"`
		Cache  map[int]int `msgpack:"-"`
	}
	initial := second{&limits{1, 2}, map[string]int{}, 3, map[int]int{}}
	loadsAs(t, startingWith(initial), first{}, second{&limits{0, 2}, initial.Holds, 3, initial.Cache})
	if initial.Limits.Daily != 1 {
		t.Error("loading changed a value that New shares")
	}
}

func TestStoredValuesReplaceInitialOnes(t *testing.T) {
	type hall struct {
		Free map[string]int
		Rows []int
		Note any
	}
	for _, state := range []hall{{map[string]int{"b": 2}, []int{}, record{}}, {}} {
		comesBack(t, hall{map[string]int{"a": 1, "b": 2}, []int{1}, record{"a": 1}}, state)
	}
}

func TestEmbeddedFieldsComeBack(t *testing.T) {
	type base struct{ ID int }
	type audit struct{ By string }
	type order struct {
		base
		*audit
		ID int
	}
	comesBack(t, order{audit: &audit{"new"}}, order{base{1}, nil, 2})
	comesBack(t, order{}, order{audit: &audit{}})
	type chain struct{ *chain }
	comesBack(t, chain{}, chain{&chain{}})
}

func TestTimesKeepTheirLocation(t *testing.T) {
	for _, zone := range testZones {
		for _, year := range []int{1880, 2027, 3000} {
			comesBack(t, time.Time{}, time.Date(year, 3, 1, 18, 30, 0, 123, zone))
		}
	}
	paris := valid(roundTrip[[]time.Time]([]string{"2027-03-01T19:30:00+01:00[Europe/Paris]"}))[0]
	if got := paris.AddDate(0, 2, 0).UTC().Hour(); got != 17 {
		t.Error("summer time gives hour", got)
	}
}

type moment time.Time

func (m moment) MarshalText() ([]byte, error)     { return time.Time(m).MarshalText() }
func (m *moment) UnmarshalText(text []byte) error { return (*time.Time)(m).UnmarshalText(text) }

func TestATypeDefinedAsATimeIsComparedAsOne(t *testing.T) {
	if _, err := stored(moment(time.Now())); err != nil {
		t.Error(err)
	}
	refused(t, errorOf(stored(moment(time.Unix(0, 0).In(testZones[2])))), "come back changed")
}

type colour int

func (c colour) MarshalText() ([]byte, error) { return []byte(map[colour]string{1: "red"}[c]), nil }

func (c *colour) UnmarshalText(text []byte) error {
	if *c = 1; string(text) != "red" {
		return fmt.Errorf("no colour is named %q", text)
	}
	return nil
}

func TestAnEnumMayBeUnsetButNotInvalid(t *testing.T) {
	comesBack(t, nil, []colour{0, 1})
	refused(t, errorOf(stored([]colour{1, 2})), "[1]", "store a valid value")
}

func retyped[New, Old any](old Old, strict bool) error {
	return errorOf(recovered(Type[map[int][]struct{ Qty New }]{StrictState: strict},
		valid(stored(map[int][]struct{ Qty Old }{3: {{old}}}))))
}

func TestRetypedFieldsNeedAnUpgrade(t *testing.T) {
	for _, err := range []error{retyped[bool](5, false), retyped[string](5, false),
		retyped[int]("5", false), retyped[int](2.5, false), retyped[int]((*int)(nil), false),
		retyped[float32](0.1, false), retyped[float64](1<<53+1, false), retyped[uint](-1, false),
		retyped[time.Time](5, false), retyped[map[int]struct{}]([]int{1, 1}, false),
		retyped[struct{ B int }](struct{ A int }{}, false), retyped[[1]int]([2]int{}, false)} {
		refused(t, err, "[3][0].Qty", "Upgrade")
	}
	for _, err := range []error{retyped[*int](5, true), retyped[int64](int8(5), true),
		retyped[float32](5, true)} {
		if err != nil {
			t.Error(err)
		}
	}
}

func TestStrictStateRefusesConversions(t *testing.T) {
	for _, strict := range []bool{false, true} {
		k, _ := (&Type[struct{}]{Name: "t", StrictState: strict}).compile(Config{})
		for i, err := range []error{retyped[[]byte]("a", strict), retyped[[2]int]([1]int{}, strict),
			retyped[struct{ A int }]([]int{1}, strict),
			retyped[link](record{"$type": "other"}, strict),
			(&object{kind: k}).load(valid(stored(record{"moved": 1})), k.loading)} {
			if (err != nil) != strict {
				t.Errorf("case %d, strict %v: %v", i, strict, err)
			}
		}
	}
}

func TestUpgradesMayUsePlainValues(t *testing.T) {
	type first struct{ Old any }
	type second struct {
		New   any
		Lines map[int]string
		Link  link
	}
	hosted := Type[second]{Version: 2, UpgradeState: func(_ int, decode func(any) error) (any, error) {
		var old record
		err := decode(&old)
		return record{"New": old["Old"], "Lines": map[int]string{1: "a"}, "Link": link{}}, err
	}}
	loadsAs(t, hosted, first{[]int{1}}, second{New: []int{1}, Lines: map[int]string{1: "a"}})
}

func TestTheResultOfAnUpgradeIsRoundedForAFloat32(t *testing.T) {
	loadsAs(t, Type[float32]{Version: 2,
		UpgradeState: func(int, func(any) error) (any, error) { return 0.1, nil }}, 0, 0.1)
}

func TestEventKindsOfOneShapeAreToldApart(t *testing.T) {
	var hosted, deposits Type[[]movement]
	Apply(&hosted, func(all *[]movement, event movement) { *all = append(*all, event) })
	in := valid(hosted.events.encode(deposited{5}, storing))
	out := valid(hosted.events.encode(&withdrawn{3}, storing))
	nameLast := []byte("\x82\xa6Amount\x01\xa5$type\xa9Deposited")
	got := valid(recovered(hosted, nil, in, out, nameLast))
	if !reflect.DeepEqual(got, []movement{deposited{5}, &withdrawn{3}, deposited{1}}) {
		t.Error(got)
	}
	refused(t, errorOf(recovered(hosted, nil, valid(stored(deposited{})))), "without $type")
	refused(t, errorOf(recovered(hosted, nil, valid(stored(record{"$type": "Gone"})))), `"Gone"`)
	Apply(&deposits, func(*[]movement, deposited) {})
	refused(t, errorOf(recovered(deposits, nil, out)), "Withdrawn")
	Apply(&deposits, func(*[]movement, withdrawn) {})
	deposits.StrictState = true
	refused(t, errorOf(recovered(deposits, nil)), "call Apply once")
}

func TestAmbiguousVariantsAreRefused(t *testing.T) {
	type number interface{}
	refused(t, Variant(map[string]movement{"Deposited": bonus{}}), "another name")
	refused(t, Variant(map[string]movement{"Paid": deposited{}}), "one name")
	refused(t, Variant(map[string]number{"a": 1, "b": time.Second}), "in a struct")
	refused(t, Variant(map[string]number{"a": nil}), "incomplete")
	refused(t, Variant(record{"a": 1}), "declare an interface")
}

func TestEqualMapsAndSetsHaveEqualBytes(t *testing.T) {
	long := strings.Repeat("a", 40)
	for i := 0; i < 40; i++ {
		for _, pair := range [][2]any{
			{map[string]int{"C": 3, "A": 1, "B": 2}, struct{ A, B, C int }{1, 2, 3}},
			{map[int]struct{}{300: {}, -1: {}, 2: {}}, []int{-1, 2, 300}},
			{map[float64]struct{}{-2: {}, -1: {}, 0.5: {}}, []float64{-2, -1, 0.5}},
			{map[string]struct{}{"b": {}, long: {}, long[:9] + "b": {}},
				[]string{long, long[:9] + "b", "b"}},
		} {
			if got := valid(encode(pair[0], true)); !bytes.Equal(got, valid(marshal(pair[1]))) {
				t.Fatalf("%v is written as %x", pair[0], got)
			}
		}
	}
}

func TestLoadingAnotherOrderIsNoChange(t *testing.T) {
	k, _ := (&Type[struct{ B, A int }]{Name: "t", Persistence: PersistState}).compile(Config{})
	o, c := object{kind: k}, changes{}
	err := o.recover(pack(1, 1, 1, valid(marshal(struct{ A, B int }{1, 2})), []any{}))
	if err != nil || o.commit(&c) != nil || c.state != nil {
		t.Error(err, c.state)
	}
}

func TestLargeAndDeepStatesComeBack(t *testing.T) {
	comesBack(t, nil, make([]bool, 1<<20+1))
	var deep *link
	for i := 0; i < maxValueDepth; i++ {
		deep = &link{deep}
	}
	comesBack(t, nil, deep)
	refused(t, errorOf(stored(&link{deep})), ".Next", "too deeply")
}

func BenchmarkCommit(b *testing.B) {
	type seat struct {
		Owner string
		Price int
	}
	type hall struct {
		Name  string
		Seats map[string]seat
	}
	k, _ := (&Type[hall]{Name: "t", Persistence: PersistState}).compile(Config{})
	for _, size := range []int{0, 10, 20000} {
		state := hall{Seats: map[string]seat{}}
		for i := 0; i < size; i++ {
			state.Seats[fmt.Sprint("seat-", i)] = seat{"ann", i}
		}
		for label, names := range map[string][]string{"same_size": {"a", "b"}, "resized": {"a", ""}} {
			b.Run(fmt.Sprint(size, "_", label), func(b *testing.B) {
				for i, o := 0, (object{kind: k, state: &state}); i < b.N; i++ {
					if state.Name = names[i%2]; o.commit(&changes{}) != nil {
						b.Fatal("the state was refused")
					}
				}
			})
		}
	}
}
