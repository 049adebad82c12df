package shardbus

// This file has what a type without StrictState stores with a warning instead of refusing it.

import (
	"errors"
	"fmt"
	"reflect"
)

const leftOut = "is left out where it cannot be stored (%v); tag it `msgpack:\"-\"`"

func (f *field) String() string {
	if f == nil {
		return "the state or event"
	}
	return "the field " + f.owner + "." + f.Name
}

// converted returns the refusal, or nil after a warning if the type allows conversions. A
// `json:"-"` field may be a secret, so it is left out instead of converted.
func (w *writer) converted(refusal error) error {
	if w.lenient == nil || w.hiddenDepth > 0 {
		return refusal
	}
	w.lenient.once(w.field.String(), "is stored with a conversion: %v", refusal)
	return nil
}

// plainCopy rewrites the content of an `any` as in a message, so a struct is loaded as a map.
func (w *writer) plainCopy(content reflect.Value, start int) error {
	if err := (&typeCheck{lenient: true}).check(content.Type()); err != nil {
		return err
	}
	data, err := rules{portable: w.portable}.encode(content)
	if err != nil {
		return err
	}
	if err := upgrading.decode(data, new(any)); err != nil {
		return fmt.Errorf("a %v in an interface could not be loaded (%w); declare the field "+
			"with that type", content.Type(), err)
	}
	w.out.Truncate(start)
	w.out.Write(data)
	return nil
}

// backPointer is the error of a `json:"-"` field that leads into a cycle. Each round of the cycle
// has been written by then, so the whole value has to be written again without that field.
type backPointer struct{ field *field }

func (backPointer) Error() string { return errCyclic.Error() }

// hiddenField writes a `json:"-"` field, or its zero value if its content cannot be stored.
func (w *writer) hiddenField(v reflect.Value, f *field) error {
	if !w.backPointers[f] {
		start, entries := w.out.Len(), len(w.entries)
		w.hiddenDepth++
		err := w.value(v, f.shape())
		w.hiddenDepth--
		if err == nil || errors.Is(err, errLocked) || errors.As(err, new(backPointer)) {
			return err
		}
		if w.lenient.once(f.String(), leftOut, err); errors.Is(err, errCyclic) {
			return backPointer{f}
		}
		w.out.Truncate(start)
		w.entries = w.entries[:entries]
	}
	return w.value(reflect.New(f.Type).Elem(), f.shape())
}

// withoutBackPointer encodes a value again if a back pointer was the cause of the error.
func (how rules) withoutBackPointer(v reflect.Value, cause error) ([]byte, error) {
	var found backPointer
	if !errors.As(cause, &found) {
		return nil, within(v.Type().Name(), cause)
	}
	if how.backPointers == nil {
		how.backPointers = map[*field]bool{}
	}
	how.backPointers[found.field] = true
	return how.encode(v)
}

// keepsItsData is true if a type's own methods lose at most what is private to it, such as a
// cache, and write the same data again after loading it.
func keepsItsData(v reflect.Value, encoded []byte) bool {
	loaded := reflect.New(v.Type())
	if storing.decode(encoded, loaded.Interface()) != nil || !looselyEqual(v, loaded.Elem()) {
		return false
	}
	first, errFirst := rules{}.encode(v)
	second, errSecond := rules{}.encode(loaded.Elem())
	return errFirst == nil && errSecond == nil && histogram(first) == histogram(second)
}

// histogram ignores order, because a method that ranges over a map has none.
func histogram(data []byte) (counts [256]int) {
	for _, b := range data {
		counts[b]++
	}
	return counts
}
