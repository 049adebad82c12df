package shardbus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// completeRecord starts a stored struct in which no field was omitted, at any depth. Version 0.2.0
// obeyed omitempty, so in its data a missing field may be empty instead of new. It never gave a
// struct this widest header, which other readers treat like any map.
var completeRecord = msgpcode.Map32

// markedKey is wider than a key needs, which other readers ignore. See aliases.
var markedKey = msgpcode.Str32

// record writes a struct, with its name if it is the member of a variant.
func (w *writer) record(v reflect.Value, s *shape, name string) error {
	tracked, err := w.enter(v, s)
	defer w.leave(tracked)
	if err != nil {
		return err
	}
	if w.locks != nil && !w.locks.take(v) {
		return errLocked
	}
	var fields []*field
	if !w.stored {
		fields = sentFields(v, s, !s.asArray)
	} else if fields, err = w.savedFields(v, s); err != nil {
		return err
	}
	switch {
	case s.asArray:
		w.EncodeArrayLen(len(fields))
	case name != "":
		w.EncodeMapLen(len(fields) + 1)
		w.EncodeString(typeKey)
		w.EncodeString(name)
		w.wasPortable = true
	case w.stored && w.out.Len() == 0:
		header := [5]byte{completeRecord}
		binary.BigEndian.PutUint32(header[1:], uint32(len(fields)))
		w.out.Write(header[:])
	default:
		w.EncodeMapLen(len(fields))
	}
	portable, outer := w.portable, w.field
	for _, f := range fields {
		if !s.asArray {
			w.key(v, f)
		}
		w.portable = portable || f.portable || name != ""
		w.interns = w.interns || f.intern
		w.wasPortable = w.wasPortable || w.portable
		w.field = f
		switch value := f.in(v, false); {
		case !value.IsValid() || w.omits(f):
			w.EncodeNil()
		case f.notInJSON && w.lenient != nil:
			err = w.hiddenField(value, f)
		default:
			err = w.value(value, f.shape())
		}
		if err != nil {
			return within("."+f.Name, err)
		}
	}
	w.portable, w.field = portable, outer
	return nil
}

func (w *writer) key(record reflect.Value, f *field) {
	if w.marks == nil || !w.marks(f, f.in(record, false)) {
		w.EncodeString(f.key)
		return
	}
	w.out.Write(binary.BigEndian.AppendUint32([]byte{markedKey}, uint32(len(f.key))))
	w.out.WriteString(f.key)
}

func (w *writer) omits(f *field) bool {
	return f.notInJSON && w.lenient != nil && f.omission() != nil
}

// savedFields lists an embedded pointer by itself if none of its fields shows whether it is nil.
func (w *writer) savedFields(v reflect.Value, s *shape) (fields []*field, err error) {
	if len(s.pointers)+len(s.hidden) == 0 {
		return s.saved, s.unsaved
	}
	for _, f := range s.saved {
		if f.in(v, false).IsValid() && (s.asArray || !w.omits(f)) {
			fields = append(fields, f)
		}
	}
	for _, f := range s.pointers {
		if f.in(v, false).IsValid() && !containsAny(f, fields) {
			if fields = append(fields, f); s.asArray {
				return nil, within("."+f.Name,
					errors.New("an array cannot hold this embedded pointer; name the field"))
			}
		}
	}
	return fields, s.unsaved
}

func containsAny(outer *field, fields []*field) bool {
	for _, f := range fields {
		if outer.contains(f) {
			return true
		}
	}
	return false
}

func sentFields(v reflect.Value, s *shape, omit bool) []*field {
	if !omit || !s.omits {
		return s.sent
	}
	fields := make([]*field, 0, len(s.sent))
	for _, f := range s.sent {
		if value := f.in(v, false); value.IsValid() && !(f.omitEmpty && isEmpty(value)) {
			fields = append(fields, f)
		}
	}
	return fields
}

// isEmpty gives omitempty the meaning that it has in the MessagePack library.
func isEmpty(v reflect.Value) bool {
	if isNil(v) {
		return true
	}
	if own, ok := v.Interface().(interface{ IsZero() bool }); ok && v.Kind() != reflect.Interface {
		return own.IsZero()
	}
	switch v.Kind() {
	case reflect.Interface:
		return isEmpty(copyOf(v.Elem()))
	case reflect.Struct:
		s := shapeOf(v.Type())
		// The library drops every big.Int and every member without fields, which loses them.
		return len(sentFields(v, s, true)) == 0 && (s.encoder == byReflection || v.IsZero()) &&
			declaredVariants().names[s.Type] == ""
	case reflect.Map, reflect.Slice, reflect.Array:
		return v.Len() == 0
	}
	return v.IsZero() || v.CanFloat() && v.Float() == 0
}

func (r *reader) record(v reflect.Value, s *shape, found form, size int) error {
	for _, f := range s.pointers {
		if pointer := f.in(v, false); pointer.IsValid() && !pointer.IsNil() {
			detach(pointer)
		}
	}
	if found == formArray {
		return r.tuple(v, s, size)
	}
	keys, ambiguous := s.sentKeys, r.mayOmit && s.omits && !v.IsZero()
	if r.stored {
		keys = s.savedKeys
	}
	var seen []*field
	for ; size > 0; size-- {
		if found, _ := r.peek(); found != formText && found != formBytes {
			return r.misfit("a key that is not text", s)
		}
		marked := r.marks != nil && r.data[r.offset()] == markedKey
		key, err := r.bytes()
		if err != nil {
			return err
		}
		f := keys[string(key)]
		if f == nil || r.checked && f.inlined {
			err = r.unknownKey(key, s)
		} else if err = r.field(v, f); ambiguous {
			seen = append(seen, f)
		}
		if err != nil {
			return err
		}
		if marked && f != nil {
			r.marks(f, f.in(v, false))
		}
	}
	if ambiguous {
		emptyOmitted(v, s, seen)
	}
	return nil
}

func (r *reader) field(v reflect.Value, f *field) error {
	found, _ := r.peek()
	if found == formNil && f.omission() != nil { // it only holds a place in an array
		return r.decoder.DecodeNil()
	}
	// This is how a nil embedded pointer is sent, and how 0.2.0 stored it.
	if found == formNil && f.behindPointer && (r.mayOmit || r.checked) {
		f.in(v, true).SetZero()
		return r.decoder.DecodeNil()
	}
	if f.intern && found == formText {
		r.interns = true
		r.decoder.UseInternedStrings(true)
		defer r.decoder.UseInternedStrings(false)
	}
	if err := r.value(f.in(v, true), f.shape()); err != nil {
		return within("."+f.key, err)
	}
	return nil
}

func (r *reader) unknownKey(key []byte, s *shape) error {
	isName := string(key) == typeKey
	if r.checked && !isName {
		return fmt.Errorf("there is no parameter %.100q; send only %.300s", key, sentKeysText(s))
	}
	if r.allKeys && !isName && (r.strict || !bytes.HasPrefix(key, []byte("$"))) {
		return fmt.Errorf("%.100s has no field for the stored key %.100q; add one, or raise "+
			"Version and drop the key in an Upgrade", s, key)
	}
	value, err := r.read(r.depth)
	if err != nil || !isName || !r.exact {
		return err
	}
	expected := declaredVariants().names[s.Type]
	if expected == "" && (r.strict || r.named) {
		expected = s.Name()
	}
	if name, _ := value.(str); expected != "" && string(name) != expected {
		return r.misfit(fmt.Sprintf("a %.100q", name), s)
	}
	return nil
}

func sentKeysText(s *shape) string {
	keys := make([]string, len(s.sent))
	for i, f := range s.sent {
		keys[i] = f.key
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

// emptyOmitted removes the initial values of the fields that may be missing because they were
// empty. A map stays writable, which also suits one that is missing because it is new.
func emptyOmitted(v reflect.Value, s *shape, seen []*field) {
	for _, f := range s.pointers {
		if pointer := f.in(v, false); pointer.IsValid() && !containsAny(f, seen) {
			pointer.SetZero()
		}
	}
	for _, f := range s.saved[:len(s.sent)] {
		switch value := f.in(v, false); {
		case !f.omitEmpty || !value.IsValid() || containsAny(f, seen) || isNil(value):
		case value.Kind() == reflect.Map:
			value.Set(reflect.MakeMap(f.Type))
		default:
			value.SetZero()
		}
	}
}

func (r *reader) tuple(v reflect.Value, s *shape, size int) error {
	fits := size == len(s.sent) || r.stored && size == len(s.saved) || size == 0 && !r.strict
	if !fits || r.strict && !s.asArray {
		return r.misfit(fmt.Sprintf("an array of %d items", size), s)
	}
	for _, f := range s.saved[:size] {
		if err := r.field(v, f); err != nil {
			return err
		}
	}
	return nil
}
