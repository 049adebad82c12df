package shardbus

// This file finds the value that a missing field stands for, so that the node may leave it out.

import (
	"reflect"
	"strings"
)

// constant is a value that JSON has no plain form for.
type constant struct{ packed, json string }

func (c constant) MarshalMsgpack() ([]byte, error) { return []byte(c.packed), nil }
func (c constant) MarshalJSON() ([]byte, error)    { return []byte(c.json), nil }

var (
	emptyBytes = constant{"\xc4\x00", `{"$bin":""}`}
	zeroTime   = constant{"\xc7\x0c\xff\x00\x00\x00\x00\xff\xff\xff\xf1\x88\x6e\x09\x00",
		`{"$ext":[-1,"00000000fffffff1886e0900"]}`}
	libraryZeros = map[any]any{
		"time": zeroTime, "decimal": "0", "uuid": "00000000-0000-0000-0000-000000000000"}
	scalarZeros = map[form]any{formBool: false, formInteger: 0, formFloat: 0, formText: ""}
)

func defaultOf(f *field, use usage) (value any, known bool) {
	// Even a zero allocates an embedded pointer, or replaces what an alias has set.
	if use.role == asResult || use.initialised || f.behindPointer || f.alias != "" || f.intern {
		return nil, false
	}
	switch s := f.shape(); {
	case s.hasMethods():
		value, known = libraryZeros[libraryShape(s, use)]
	case s.Kind() == reflect.Pointer || s.Kind() == reflect.Interface:
		known = true
	case s.Kind() == reflect.Slice || s.Kind() == reflect.Map:
		return nilForm(s, use), true
	case s.Kind() == reflect.Struct && !s.asArray:
		return zeroRecord(s, use)
	default:
		value, known = scalarZeros[s.form]
	}
	return value, known
}

// nilForm returns how a nil slice or map is written.
func nilForm(s *shape, use usage) any {
	switch {
	case !use.stored():
		return nil
	case s.form == formBytes:
		return emptyBytes
	case s.form == formArray || s.isSet:
		return []any{}
	}
	return map[string]any{}
}

func zeroRecord(s *shape, use usage) (value any, known bool) {
	fields := map[string]any{}
	for _, f := range describedFields(s, use) {
		// In JSON, a key with $ may mean another kind of value.
		if fields[f.key], known = defaultOf(f, use); !known || strings.HasPrefix(f.key, "$") {
			return nil, false
		}
	}
	return fields, true
}
