package shardbus

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

const (
	maxValueDepth  = 1000
	maxStoredDepth = 10 * maxValueDepth // for reading; type names and other languages add levels
)

// rules says how a value is written or read. The zero value is for a message in the forms of 0.2.0.
type rules struct {
	portable bool // sets, decimals, UUIDs and texts are written as in the other languages
	stored   bool // it is a state or event, which includes the fields that JSON tags leave out
	exact    bool // a value that would come back changed is refused
	allKeys  bool // a key without a field is refused, since the next save would drop it for good
	strict   bool // Type.StrictState
	named    bool // a $type must be the name of its struct, even outside a Variant
	upgraded bool // the data is the result of an Upgrade
	checked  bool // it is a payload for a defined type, so nil and unknown keys are not ignored

	lenient      *notices        // allows conversions when writing, and gets their warnings
	backPointers map[*field]bool // written as zero
	locks        *heldLocks      // takes the mutexes of each struct that is written

	// marks says which fields get a key of the form markedKey, and is given those that are read.
	marks func(*field, reflect.Value) bool
}

var (
	storing   = rules{stored: true, exact: true, allKeys: true}
	following = rules{stored: true, exact: true, named: true}
	upgrading = rules{stored: true}
)

// encode packs a payload or reply.
func encode(value any, portable bool) ([]byte, error) {
	switch x := value.(type) { // the commonest need no reflection
	case nil:
		return packer{}.null(), nil
	case bool:
		return packer{}.boolean(x), nil
	case string:
		return packer{}.text(x), nil
	case int:
		return packer{}.int(int64(x)), nil
	case int64:
		return packer{}.int(x), nil
	}
	addressable := value
	return rules{portable: portable}.encode(reflect.ValueOf(&addressable).Elem())
}

// encode packs an addressable value by its declared type.
func (how rules) encode(v reflect.Value) ([]byte, error) {
	w := newWriter(how)
	if err := w.value(v, shapeOf(v.Type())); err != nil {
		return how.withoutBackPointer(v, err)
	}
	if w.interns && !w.wasPortable && !w.stored { // only the library writes these bytes
		return marshal(v.Interface())
	}
	return w.finish(), nil
}

// marshal packs the values of the protocol, which need no checks.
func marshal(value any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := encoderFor(&buffer)
	defer msgpack.PutEncoder(encoder)
	err := encoder.Encode(value)
	return buffer.Bytes(), err
}

// decode unpacks a message into what `target` points to. No data counts as nil.
func decode(data []byte, target any) error { return rules{}.decode(data, target) }

// decodePayload is decode for a message or reply, where a missing number must not become 0.
func decodePayload[T any](data []byte, target *T) error {
	if (len(data) == 0 || data[0] == msgpcode.Nil) && needsValue(reflect.TypeFor[T]()) {
		return fmt.Errorf("there is no value; send one, or declare a *%v", reflect.TypeFor[T]())
	}
	if quickScalar(data, target) {
		return nil
	}
	return decode(data, target)
}

// decodeParameters is decodePayload for a handler. If it checks, it also refuses all that the
// description of the method does not list.
func decodeParameters[T any](data []byte, target *T, checks bool) error {
	if !checks {
		return decodePayload(data, target)
	}
	if len(data) == 0 || data[0] == msgpcode.Nil {
		if s := shapeOf(reflect.TypeFor[T]()); s.isRecord() && !s.asArray || needsValue(s.Type) {
			return decodePayload(data, target)
		}
		data = []byte{msgpcode.Nil}
	}
	if formOf(data[0]) != formBytes && quickScalar(data, target) {
		return nil
	}
	return rules{checked: true, strict: true}.decode(data, target)
}

// needsValue is true for the types that would turn nil into 0, false or "".
func needsValue(target reflect.Type) bool {
	kind := target.Kind()
	return (kind >= reflect.Bool && kind <= reflect.Float64 || kind == reflect.String) &&
		shapeOf(target).decoder == byReflection
}

// decode leaves the fields that the data lacks as they are.
func (how rules) decode(data []byte, target any) (err error) {
	if len(data) == 0 {
		return nil
	}
	v := reflect.ValueOf(target)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return fmt.Errorf("cannot decode into a %T; pass the address of a variable", target)
	}
	defer func() {
		if cause := recover(); cause != nil { // such as an array as the key of a map[any]any
			err = fmt.Errorf("%v", cause)
		}
	}()
	r := reader{treeReader: newTreeReader(data), rules: how, depth: maxValueDepth}
	if how.stored {
		r.depth, r.mayOmit = maxStoredDepth, how.exact && data[0] != completeRecord
	}
	v = v.Elem()
	if err = r.value(v, shapeOf(v.Type())); err == nil && how.exact && r.rest.Len() > 0 {
		err = r.refuse("%d bytes were not read", r.rest.Len())
	}
	if err != nil {
		return within(v.Type().Name(), err)
	}
	if !r.interns { // the decoder would keep its dictionary
		r.release()
	}
	return nil
}

// sameValue ignores the order of map keys and the width of numbers, which differ between writers.
func sameValue(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	first, errA := newTreeReader(a).read(maxStoredDepth)
	second, errB := newTreeReader(b).read(maxStoredDepth)
	return errA == nil && errB == nil && reflect.DeepEqual(first, second)
}

// pathError says where in a value a problem is.
type pathError struct {
	path  string
	cause error
}

func (e *pathError) Error() string { return e.path + ": " + e.cause.Error() }
func (e *pathError) Unwrap() error { return e.cause }

// within puts a step in front of the path. It cuts a long path, so that the remedy fits a reply.
func within(step string, err error) error {
	const half = 100
	if err == nil || step == "" {
		return err
	}
	if inner, ok := err.(*pathError); ok {
		step, err = step+inner.path, inner.cause
	}
	if len(step) > 2*half {
		step = step[:half] + "..." + step[len(step)-half:]
	}
	return &pathError{step, err}
}

func withinItem(key any, err error) error { return within(fmt.Sprintf("[%v]", key), err) }
