package shardbus

import (
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
)

// How the library encodes or decodes a type.
const (
	byReflection = iota
	byMsgpackMethod
	byBinaryMethod
	byTextMethod
)

// storability says whether the values of a type survive saving and loading.
type storability struct {
	decoder   int
	dynamic   bool  // it contains an interface, so only each value can tell
	recursive bool  // a value may be cyclic
	fields    []int // those of a struct that are encoded
	err       error

	open map[reflect.Type]bool // false once a type is visited completely
}

var storabilities sync.Map // by type

func typeOf[T any]() reflect.Type { return reflect.TypeOf((*T)(nil)).Elem() }

func storabilityOf(t reflect.Type) *storability {
	if known, ok := storabilities.Load(t); ok {
		return known.(*storability)
	}
	s := &storability{decoder: decoderOf(t), open: map[reflect.Type]bool{}}
	s.visit(t, t.String())
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if isEncoded(t.Field(i)) {
			s.fields = append(s.fields, i)
		}
	}
	s.open = nil
	storabilities.Store(t, s)
	return s
}

func encoderOf(t reflect.Type) int {
	switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
	case msgpack.CustomEncoder, msgpack.Marshaler:
		return byMsgpackMethod
	case encoding.BinaryMarshaler:
		return byBinaryMethod
	case encoding.TextMarshaler:
		return byTextMethod
	}
	return byReflection
}

func decoderOf(t reflect.Type) int {
	switch reflect.Zero(reflect.PointerTo(t)).Interface().(type) {
	case msgpack.CustomDecoder, msgpack.Unmarshaler:
		return byMsgpackMethod
	case encoding.BinaryUnmarshaler:
		return byBinaryMethod
	case encoding.TextUnmarshaler:
		return byTextMethod
	}
	return byReflection
}

func (s *storability) refuse(path, problem string) {
	if s.err == nil {
		s.err = fmt.Errorf("%s %s or tag it `msgpack:\"-\"`", path, problem)
	}
}

func (s *storability) visit(t reflect.Type, path string) {
	if open, seen := s.open[t]; seen {
		s.recursive = s.recursive || open
		return
	}
	s.open[t] = true
	defer func() { s.open[t] = false }()
	encoder, decoder := encoderOf(t), decoderOf(t)
	if encoder != decoder && encoder != byMsgpackMethod && decoder != byMsgpackMethod {
		s.refuse(path, "cannot be loaded; give it matching Marshal and Unmarshal methods")
	}
	switch kind := t.Kind(); {
	case encoder != byReflection:
		// Go promotes the methods of an embedded time.Time, which then save nothing else.
		for i := 0; kind == reflect.Struct && t.NumField() > 1 && i < t.NumField(); i++ {
			if field := t.Field(i); field.Anonymous && encoderOf(pointee(field.Type)) == encoder {
				s.refuse(path, "would save only its embedded "+field.Name+"; name that field,")
			}
		}
	case kind == reflect.Interface && t.NumMethod() == 0:
		s.dynamic = true
	case kind == reflect.Interface || kind == reflect.Chan || kind == reflect.Func:
		s.dynamic = true
		s.refuse(path, "cannot be loaded; use a concrete type")
	case kind == reflect.Map:
		s.visit(t.Key(), path)
		s.visit(t.Elem(), path)
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array:
		s.visit(t.Elem(), path)
	case kind == reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			if field := t.Field(i); isEncoded(field) {
				s.visit(field.Type, path+"."+field.Name)
			} else if tagOf(field).Name != "-" && field.Name != "_msgpack" {
				s.refuse(path+"."+field.Name, "would not be saved; export it")
			}
		}
	}
}

// inspect checks what a type alone cannot tell. The library would follow a cycle until the stack
// overflows, which no recover catches.
func inspect(v reflect.Value, depth int, stored bool) (err error) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() {
		return nil
	}
	s := storabilityOf(v.Type())
	switch {
	case stored && s.err != nil:
		return s.err
	case !s.dynamic && !s.recursive:
		return nil
	case depth == 0:
		return errors.New("it is cyclic or nested too deeply; tag back pointers `msgpack:\"-\"`")
	}
	switch v.Kind() {
	case reflect.Pointer:
		if v.Elem().Kind() != reflect.Struct { // a struct counts by itself
			depth--
		}
		return inspect(v.Elem(), depth, stored)
	case reflect.Struct:
		for i := 0; i < len(s.fields) && err == nil; i++ {
			err = inspect(v.Field(s.fields[i]), depth-1, stored)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && err == nil; i++ {
			err = inspect(v.Index(i), depth-1, stored)
		}
	case reflect.Map:
		for entries := v.MapRange(); err == nil && entries.Next(); {
			if err = inspect(entries.Key(), depth-1, stored); err == nil {
				err = inspect(entries.Value(), depth-1, stored)
			}
		}
	}
	return err
}
