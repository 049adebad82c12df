package shardbus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sort"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// entry locates a key and its value in the writer's buffer. Keys are ordered by rank, and then by
// their bytes from `content` on.
type entry struct {
	rank                        uint64
	start, content, keyEnd, end uint32
}

type sortedEntries struct {
	items []entry
	data  []byte
}

func (s *sortedEntries) Len() int      { return len(s.items) }
func (s *sortedEntries) Swap(i, j int) { s.items[i], s.items[j] = s.items[j], s.items[i] }
func (s *sortedEntries) Less(i, j int) bool {
	a, b := &s.items[i], &s.items[j]
	if a.rank != b.rank {
		return a.rank < b.rank
	}
	return bytes.Compare(s.data[a.content:a.keyEnd], s.data[b.content:b.keyEnd]) < 0
}

// rankOf orders numbers by value and texts by their bytes. It also returns the size of a text's
// header, which does not count.
func rankOf(key reflect.Value, s *shape, encoded []byte) (rank uint64, header int) {
	switch code, found := encoded[0], formOf(encoded[0]); {
	case found == formInteger && key.CanInt() && !s.hasMethods():
		return uint64(key.Int()) ^ 1<<63, 0
	case found == formInteger && key.CanUint() && !s.hasMethods():
		return key.Uint(), 0
	case found == formInteger || found == formFloat:
		var number float64
		_ = decode(encoded, &number) // every number fits
		if number < 0 {
			return ^math.Float64bits(number), 0
		}
		return math.Float64bits(number) | 1<<63, 0
	case msgpcode.IsFixedString(code):
		header = 1
	case found == formText:
		header = 1 + 1<<(code-msgpcode.Str8)
	}
	var first [8]byte
	copy(first[:], encoded[header:])
	return binary.BigEndian.Uint64(first[:]), header
}

// mapOrSet sorts the keys, so that equal messages and unchanged states have equal bytes.
func (w *writer) mapOrSet(v reflect.Value, s *shape) error {
	asSet := s.isSet && w.portable
	if asSet {
		w.EncodeArrayLen(v.Len())
	} else {
		w.EncodeMapLen(v.Len())
	}
	keys, values, outer := shapeOf(s.Key()), shapeOf(s.Elem()), len(w.entries)
	key, value := reflect.New(keys.Type).Elem(), reflect.New(values.Type).Elem()
	checked := w.exact && !isPlainKey(keys)
	w.entries = append(w.entries, make([]entry, v.Len())...)[:outer]
	for items := v.MapRange(); items.Next(); {
		start := w.out.Len()
		key.SetIterKey(items)
		err := w.value(key, keys)
		if err == nil && checked {
			err = w.checkKey(key, w.since(start))
		}
		if err != nil {
			return within("[key]", err)
		}
		rank, header := rankOf(key, keys, w.since(start))
		keyEnd := w.out.Len()
		if !asSet {
			value.SetIterValue(items)
			if err := w.value(value, values); err != nil {
				return withinItem(key, err)
			}
		}
		w.entries = append(w.entries,
			entry{rank, uint32(start), uint32(start + header), uint32(keyEnd), uint32(w.out.Len())})
	}
	own := w.entries[outer:]
	w.entries = w.entries[:outer]
	return w.sort(own, checked && (w.lenient == nil || keys.Kind() != reflect.Pointer))
}

func (w *writer) sort(items []entry, unique bool) error {
	if len(items) < 2 || uint64(w.out.Len()) > math.MaxUint32 { // which no size limit admits
		return nil
	}
	first, data := items[0].start, w.out.Bytes()
	sort.Sort(&sortedEntries{items, data})
	w.scratch = append(w.scratch[:0], data[first:]...)
	var previous []byte
	for rest := data[first:]; len(items) > 0; items = items[1:] {
		item := items[0]
		key := w.scratch[item.start-first : item.keyEnd-first]
		if unique && bytes.Equal(key, previous) {
			return errors.New("two keys would be stored as one; use texts or integers as keys")
		}
		rest, previous = rest[copy(rest, w.scratch[item.start-first:item.end-first]):], key
	}
	return nil
}

// isPlainKey is true for the types whose values are always == after loading.
func isPlainKey(s *shape) bool {
	if s.hasMethods() {
		return s.trusted && s.form == formBytes
	}
	if s.Kind() == reflect.Struct {
		plain := len(s.saved) == s.NumField()
		for _, f := range s.saved {
			plain = plain && len(f.Index) == 1 && isPlainKey(f.shape())
		}
		return plain
	}
	if s.form == formArray {
		return isPlainKey(shapeOf(s.Elem()))
	}
	return s.form != "" && s.form != formFloat
}

func (w *writer) checkKey(key reflect.Value, encoded []byte) error {
	loaded, original := reflect.New(key.Type()), key.Interface()
	if at, ok := original.(time.Time); ok {
		original = at.Round(0) // a monotonic reading means nothing to another process
	}
	// Nobody looks up a decimal, whose == compares pointers, but other languages have sets of them.
	if s := shapeOf(pointee(key.Type())); s.trusted && s.textual && s.Kind() == reflect.Struct {
		return nil
	}
	err := storing.decode(encoded, loaded.Interface())
	if err == nil && loaded.Elem().Interface() == original {
		return nil
	}
	refusal := fmt.Errorf("this %T would not be found after loading; use keys without "+
		"pointers or NaN, and times in UTC", original)
	if err == nil && looselyEqual(key, loaded.Elem()) { // a loop over the map still finds it
		return w.converted(refusal)
	}
	return refusal
}

func (r *reader) mapOrSet(v reflect.Value, s *shape, found form, size int) error {
	if r.exact || v.IsNil() { // an entry of the initial state may have been deleted
		v.Set(reflect.MakeMapWithSize(s.Type, min(size, maxPreallocated)))
	}
	keys, values := shapeOf(s.Key()), shapeOf(s.Elem())
	key, value := reflect.New(keys.Type).Elem(), reflect.New(values.Type).Elem()
	for i := 0; i < size; i++ {
		key.SetZero()
		if err := r.value(key, keys); err != nil {
			return within("[key]", err)
		}
		if found == formMap {
			value.SetZero()
			if err := r.value(value, values); err != nil {
				return withinItem(key, err)
			}
		}
		// Version 0.2.0 could store two keys as one, and then loaded the later.
		if v.SetMapIndex(key, value); r.exact && v.Len() == i &&
			(r.strict || !r.mayOmit || found == formArray) {
			return withinItem(key, r.misfit("a repeated key", s))
		}
	}
	return nil
}
