package shardbus

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// writer encodes addressable values. Writing to its buffer cannot fail.
type writer struct {
	*msgpack.Encoder
	rules
	out     bytes.Buffer
	scratch []byte
	entries []entry // of the maps that are being written
	depth   int
	field   *field // the innermost one that is being written
	open    map[container]bool
	interns bool // a field has the tag option "intern"

	wasPortable bool // for some field or record
	hiddenDepth int  // the `json:"-"` fields around the value
}

type container struct {
	shape   *shape
	address uintptr
}

var errCyclic = errors.New("it is cyclic or nested too deeply; tag back pointers `msgpack:\"-\"`")

func encoderFor(out io.Writer) *msgpack.Encoder {
	encoder := msgpack.GetEncoder()
	encoder.Reset(out)
	encoder.UseCompactInts(true)
	encoder.SetCustomStructTag("json")
	return encoder
}

var writers = sync.Pool{New: func() any { return &writer{} }}

func newWriter(how rules) *writer {
	w := writers.Get().(*writer)
	w.rules, w.Encoder = how, encoderFor(&w.out)
	return w
}

// finish returns what was written. The writer must not be used afterwards.
func (w *writer) finish() []byte {
	msgpack.PutEncoder(w.Encoder)
	if w.out.Cap() > flushBytes { // too large to copy, or to keep
		return w.out.Bytes()
	}
	data := append(make([]byte, 0, w.out.Len()), w.out.Bytes()...)
	w.out.Reset()
	*w = writer{out: w.out}
	writers.Put(w)
	return data
}

func (w *writer) since(start int) []byte { return w.out.Bytes()[start:] }

func (w *writer) value(v reflect.Value, s *shape) error {
	switch {
	case s.isTime:
		return w.time(*v.Addr().Interface().(*time.Time))
	case s.encoder != byReflection || s.decoder != byReflection:
		return w.custom(v, s)
	}
	return w.reflected(v, s)
}

func (w *writer) reflected(v reflect.Value, s *shape) error {
	switch v.Kind() {
	case reflect.Bool:
		return w.EncodeBool(v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return w.EncodeInt(v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return w.EncodeUint(v.Uint())
	case reflect.Float32:
		return w.EncodeFloat32(float32(v.Float()))
	case reflect.Float64:
		return w.EncodeFloat64(v.Float())
	case reflect.String:
		return w.EncodeString(v.String())
	case reflect.Struct:
		return w.record(v, s, "")
	case reflect.Interface:
		return w.dynamic(v)
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Array:
		return w.nested(v, s)
	}
	return fmt.Errorf("a %v cannot be encoded; use another type %s", s, orSkip)
}

// enter notices a cycle long before the limit of depth, since each round may write much data.
// Values of usual depth are not tracked.
func (w *writer) enter(v reflect.Value, s *shape) (tracked container, err error) {
	const usualDepth = 32
	if w.depth++; w.depth <= usualDepth {
		return tracked, nil
	}
	if tracked = (container{s, v.UnsafeAddr()}); v.Kind() == reflect.Map {
		tracked.address = v.Pointer()
	}
	if w.open[tracked] || w.depth > maxValueDepth {
		return tracked, errCyclic
	}
	if w.open == nil {
		w.open = map[container]bool{}
	}
	w.open[tracked] = true
	return tracked, nil
}

func (w *writer) leave(tracked container) {
	if w.depth--; tracked.shape != nil {
		delete(w.open, tracked)
	}
}

func isNil(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Map, reflect.Slice, reflect.Interface:
		return v.IsNil()
	}
	return false
}

func (w *writer) nested(v reflect.Value, s *shape) error {
	switch {
	case isNil(v):
		return w.absent(s)
	case s.form == formBytes:
		return w.EncodeBytes(v.Bytes())
	case v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct: // it counts by itself
		return w.pointer(v)
	}
	tracked, err := w.enter(v, s)
	defer w.leave(tracked)
	switch {
	case err != nil:
		return err
	case v.Kind() == reflect.Pointer:
		return w.pointer(v)
	case v.Kind() == reflect.Map:
		return w.mapOrSet(v, s)
	}
	w.EncodeArrayLen(v.Len())
	for i, item := 0, shapeOf(s.Elem()); i < v.Len(); i++ {
		if err := w.value(v.Index(i), item); err != nil {
			return withinItem(i, err)
		}
	}
	return nil
}

// Other languages refuse nil for a list or map. So a nil slice or map is stored as an empty one,
// with a 16-bit length by which Go tells the two apart.
var emptyForms = map[form]struct{ usual, forNil string }{
	formArray: {"\x90", "\xdc\x00\x00"},
	formMap:   {"\x80", "\xde\x00\x00"},
	formBytes: {"\xc4\x00", "\xc5\x00\x00"},
}

func (w *writer) absent(s *shape) error {
	empty, isContainer := emptyForms[s.form]
	if s.isSet && w.portable {
		empty = emptyForms[formArray]
	}
	switch {
	case isContainer && w.stored:
		w.out.WriteString(empty.forNil)
	case isContainer && w.portable:
		w.out.WriteString(empty.usual)
	default:
		return w.EncodeNil()
	}
	return nil
}

func (w *writer) pointer(v reflect.Value) error {
	start := w.out.Len()
	err := w.value(v.Elem(), shapeOf(v.Type().Elem()))
	if err == nil && w.exact && w.since(start)[0] == msgpcode.Nil {
		return errors.New("a pointer to nil would come back as a nil pointer; " +
			"store a nil pointer, or point to a value")
	}
	return err
}
