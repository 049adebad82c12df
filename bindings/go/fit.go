package shardbus

import (
	"fmt"
	"math"
	"reflect"
	"strings"
)

// fitter compares encoded data with the type that it is decoded into. It finds numbers that the
// library would silently truncate and fields that it would skip, and converts numbers for floats.
type fitter struct {
	*treeReader
	strict    bool   // unknown fields are errors
	converted []byte // the data before `copied`, once a number has been replaced
	copied    int
}

// fit returns the data in a form that the library decodes correctly.
func fit(reader *treeReader, target reflect.Type, strict bool) ([]byte, error) {
	f := fitter{treeReader: reader, strict: strict}
	if err := f.value(target, maxValueDepth, false); err != nil || f.converted == nil {
		return f.data, err
	}
	return append(f.converted, f.data[f.copied:]...), nil
}

// value reads the next value. It is `custom` if a method of the application decodes it.
func (f *fitter) value(target reflect.Type, depth int, custom bool) error {
	if target == nil {
		_, err := f.read(depth)
		return err
	}
	target = pointee(target)
	custom = custom || storabilityOf(target).decoder != byReflection
	code, err := f.decoder.PeekCode()
	switch {
	case err != nil:
		return err
	case isArray(code):
		return f.array(target, depth, custom)
	case isMap(code):
		return f.entries(target, depth, custom)
	}
	start := f.offset()
	scalar, err := f.read(depth)
	if err != nil {
		return err
	}
	if overflows(scalar, target) {
		return fmt.Errorf("%v does not fit %v", scalar, target)
	}
	if number := asFloat(scalar, target.Kind()); number != nil && !custom {
		var encoded []byte
		encoded, err = marshal(number)
		f.converted = append(append(f.converted, f.data[f.copied:start]...), encoded...)
		f.copied = f.offset()
	}
	return err
}

func (f *fitter) array(target reflect.Type, depth int, custom bool) error {
	size, err := f.decoder.DecodeArrayLen()
	err = f.check(size, depth, err)
	element, fields := elementType(target, ""), storabilityOf(target).fields
	for i := 0; i < size && err == nil; i++ {
		if len(fields) == size && !custom { // the library fills a struct from an array, in order
			element = target.Field(fields[i]).Type
		}
		err = f.value(element, depth-1, custom)
	}
	return err
}

func (f *fitter) entries(target reflect.Type, depth int, custom bool) error {
	size, err := f.decoder.DecodeMapLen()
	for err = f.check(size, depth, err); size > 0 && err == nil; size-- {
		var element reflect.Type
		if target.Kind() == reflect.Map {
			element, err = target.Elem(), f.value(target.Key(), depth-1, custom)
		} else {
			element, err = f.field(target, depth-1, custom)
		}
		if err == nil {
			err = f.value(element, depth-1, custom)
		}
	}
	return err
}

// field reads a key, and returns the type of its field or nil.
func (f *fitter) field(target reflect.Type, depth int, custom bool) (reflect.Type, error) {
	key, err := f.read(depth)
	if err != nil || target.Kind() != reflect.Struct {
		return nil, err
	}
	text, isText := key.(str)
	if !isText {
		text, _ = key.([]byte)
	}
	name := string(text)
	element := elementType(target, name)
	if element == nil && f.strict && !custom && !strings.HasPrefix(name, "$") {
		return nil, fmt.Errorf("%v has no field for the stored key %q; add one, or raise "+
			"Version and drop the key in an Upgrade", target, name)
	}
	return element, nil
}

func overflows(scalar any, target reflect.Type) bool {
	zero := reflect.Zero(target)
	switch value := scalar.(type) {
	case int64: // negative
		return zero.CanUint() || zero.CanInt() && zero.OverflowInt(value)
	case uint64:
		return zero.CanUint() && zero.OverflowUint(value) ||
			zero.CanInt() && (value > math.MaxInt64 || zero.OverflowInt(int64(value)))
	case float64:
		return zero.CanFloat() && zero.OverflowFloat(value)
	}
	return false
}

// asFloat returns nil unless the number has to be converted. The library refuses a float64 for a
// float32, although most languages send no other, and makes a large uint64 negative.
func asFloat(scalar any, kind reflect.Kind) any {
	number, isFloat := scalar.(float64)
	integer, _ := scalar.(uint64)
	large := integer > math.MaxInt64
	if large {
		number = float64(integer)
	}
	switch {
	case kind == reflect.Float32 && (isFloat || large):
		return float32(number)
	case kind == reflect.Float64 && large:
		return number
	}
	return nil
}

// needsValue is true for the types that would turn nil into 0, false or "".
func needsValue(target reflect.Type) bool {
	kind := target.Kind()
	return (kind >= reflect.Bool && kind <= reflect.Float64 || kind == reflect.String) &&
		storabilityOf(target).decoder == byReflection
}
