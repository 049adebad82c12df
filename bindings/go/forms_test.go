package shardbus

// Stored data keeps these details in forms that other languages read like any other:
//
//   - Map 32 for the outermost struct: no empty field was omitted, so a missing field is new.
//   - Str 32 for the key of a field: it holds the map, slice or pointer that New gave it.
//   - An empty array 16, map 16 or bin 16: a nil slice or map.
//   - A timestamp that is wider than needed: UTC instead of Local.
//   - The width of an integer in an `any`: its type. Int 32 is int from -32,768 up.

import (
	"encoding/hex"
	"math/big"
	"reflect"
	"testing"
	"time"
)

func hasForm[S any](t *testing.T, state S, fixture string) {
	t.Helper()
	if got := hex.EncodeToString(valid(stored(state))); got != fixture {
		t.Errorf("%#v is stored as %s instead of %s", state, got, fixture)
	}
	got, err := recovered(Type[S]{}, valid(hex.DecodeString(fixture)))
	if err != nil || !reflect.DeepEqual(got, state) {
		t.Errorf("%s loads as %#v, %v", fixture, got, err)
	}
}

// Databases hold these bytes, so every later release has to load them.
func TestStoredFormsKeepTheirMeaning(t *testing.T) {
	hasForm(t, struct{ A int }{1}, "df00000001a14101")
	hasForm(t, [][]int{nil, {}}, "92dc000090")
	hasForm(t, []map[int]int{nil, {}}, "92de000080")
	hasForm(t, [][]byte{nil, {}}, "92c50000c400")
	hasForm(t, time.Unix(1, 0), "d6ff00000001")
	hasForm(t, time.Unix(1, 0).UTC(), "c70cff000000000000000000000001")
	hasForm(t, time.Unix(-1, 0), "c70cff00000000ffffffffffffffff")
	hasForm(t, time.Unix(-1, 0).UTC(), "c8000cff00000000ffffffffffffffff")
	hasForm(t, time.Unix(0, 0).In(time.FixedZone("CET", 3600)),
		"d924"+hex.EncodeToString([]byte("1970-01-01T01:00:00+01:00[_name=CET]")))
	hasForm(t, []any{int8(1), int16(1), 1, int64(1)}, "9401d10001d200000001d30000000000000001")
	hasForm(t, []any{uint8(1), uint16(1), uint32(1), uint64(1)},
		"94cc01cd0001ce00000001cf0000000000000001")
	hasForm(t, []any{[]int{1}}, "9181a324676f92a55b5d696e749101")
	hasForm(t, big.NewFloat(0.5), "c412010a00000035000000008000000000000000")
}

func TestNilContainersAreEmptyForOtherLanguages(t *testing.T) {
	var state struct {
		List  []int
		Map   map[int]int
		Bytes []byte
		Set   map[int]struct{} `msgpack:",portable"`
	}
	want := valid(marshal(record{"List": []int{}, "Map": record{}, "Bytes": []byte{}, "Set": []int{}}))
	for _, got := range [][]byte{valid(stored(state)), valid(encode(state, true))} {
		if !sameValue(got, want) {
			t.Errorf("got %x", got)
		}
	}
}

// menu has a second reference to each of the maps that New gave it.
type menu struct {
	Kept, Replaced  map[string]int
	alias, defaults map[string]int `msgpack:"-"`
}

func newMenu(string) menu {
	kept, replaced := map[string]int{"a": 1}, map[string]int{"b": 1}
	return menu{kept, replaced, kept, replaced}
}

// Databases hold this form since commit f454200a. released_data_test.py loads it in Python.
func TestAStr32KeyMarksAFieldThatHoldsWhatNewGaveIt(t *testing.T) {
	const fixture = "df00000002" +
		"db000000044b657074" + "81a16102" + "a85265706c61636564" + "81a16203"
	hosted := Type[menu]{Name: "t", Persistence: PersistState, New: newMenu}
	got := valid(recovered(hosted, valid(hex.DecodeString(fixture))))
	want := menu{map[string]int{"a": 2}, map[string]int{"b": 3},
		map[string]int{"a": 2}, map[string]int{"b": 1}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("it loads as %v instead of %v", got, want)
	}
	if got.alias["a"] = 9; got.Kept["a"] != 9 {
		t.Error("the second reference no longer reaches the marked field")
	}

	k, _ := hosted.compile(Config{})
	o := object{kind: k}
	if err := o.load(nil, k.loading); err != nil {
		t.Fatal(err)
	}
	live := o.state.(*menu)
	live.alias["a"], live.Replaced = 2, map[string]int{"b": 3}
	if saved := hex.EncodeToString(valid(o.save())); saved != fixture {
		t.Errorf("it is stored as %s instead of %s", saved, fixture)
	}
}
