package shardbus

import (
	"encoding"
	"io"
	"reflect"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// How a type is encoded or decoded.
const (
	byReflection = iota
	byMsgpackMethod
	byBinaryMethod
	byTextMethod
)

// form is a MessagePack type, named as in error texts.
type form string

const (
	formNil       form = "nil"
	formBool      form = "a boolean"
	formInteger   form = "an integer"
	formFloat     form = "a float"
	formText      form = "text"
	formBytes     form = "a byte string"
	formArray     form = "an array"
	formMap       form = "a map"
	formExtension form = "a time or extension"
)

func formOf(code byte) form {
	switch {
	case msgpcode.IsFixedNum(code) || code >= msgpcode.Uint8 && code <= msgpcode.Int64:
		return formInteger
	case msgpcode.IsString(code):
		return formText
	case isMap(code):
		return formMap
	case isArray(code):
		return formArray
	case code == msgpcode.Nil:
		return formNil
	case code == msgpcode.True || code == msgpcode.False:
		return formBool
	case code == msgpcode.Float || code == msgpcode.Double:
		return formFloat
	case msgpcode.IsBin(code):
		return formBytes
	}
	return formExtension
}

// shape is what the reader and writer need to know of a type.
type shape struct {
	reflect.Type
	layout
	encoder, decoder int
	form             form // by reflection; empty for pointers, interfaces and unsupported kinds
	isSet, isTime    bool
	textual          bool // its portable form is that of MarshalText
	trusted          bool // its methods are known to lose nothing

	check      sync.Once
	unstorable error // set by the first field.omission
}

var shapes sync.Map // by type

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	s := &shape{Type: t, encoder: encoderOf(t), decoder: decoderOf(t), form: formOfType(t),
		isTime: t == reflect.TypeFor[time.Time]()}
	if t.Kind() == reflect.Struct {
		if s.layout = layoutOf(t); s.asArray {
			s.form = formArray
		}
	}
	if s.registered() {
		s.encoder, s.decoder = byMsgpackMethod, byMsgpackMethod
	}
	s.isSet = t.Kind() == reflect.Map && t.Elem().ConvertibleTo(reflect.TypeFor[struct{}]())
	s.textual, s.trusted = isTextual(s), isTrusted(s)
	shapes.Store(t, s)
	return s
}

func (s *shape) isRecord() bool {
	return s.Kind() == reflect.Struct && s.encoder == byReflection && s.decoder == byReflection
}

func formOfType(t reflect.Type) form {
	switch kind := t.Kind(); {
	case kind == reflect.Bool:
		return formBool
	case kind >= reflect.Int && kind <= reflect.Uint64:
		return formInteger
	case kind == reflect.Float32 || kind == reflect.Float64:
		return formFloat
	case kind == reflect.String:
		return formText
	case kind == reflect.Map || kind == reflect.Struct:
		return formMap
	case kind != reflect.Slice && kind != reflect.Array:
		return ""
	case t.Elem().Kind() == reflect.Uint8:
		return formBytes
	}
	return formArray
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

// registered notices a codec from msgpack.Register by the form that it gives the zero value, since
// the library has no way to ask for one.
func (s *shape) registered() bool {
	if s.Name() == "" || s.encoder == byMsgpackMethod || embedsItself(s.Type, 0) {
		return false
	}
	defer func() { _ = recover() }() // a method need not accept the zero value
	usual, probe := s.form, formProbe{formNil}
	if s.encoder != byReflection {
		usual = formBytes
	}
	_ = encoderFor(&probe).EncodeValue(reflect.New(s.Type).Elem())
	return probe.found != formNil && probe.found != usual
}

// formProbe stops an encoder after its first byte.
type formProbe struct{ found form }

func (p *formProbe) Write(data []byte) (int, error) {
	p.found = formOf(data[0])
	return 0, io.ErrShortWrite
}

func pointee(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

// copyOf returns an addressable shallow copy, on which methods of the pointer can be called.
func copyOf(v reflect.Value) reflect.Value {
	own := reflect.New(v.Type()).Elem()
	own.Set(v)
	return own
}

// exposed gives access to an unexported field, such as an embedded type with a lowercase name.
func exposed(v reflect.Value) reflect.Value {
	if v.CanInterface() {
		return v
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}
