package shardbus

import (
	"bytes"
	"encoding"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
)

const maxValueDepth = 1000

// encode packs an application's value.
func encode(value any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := msgpack.GetEncoder()
	defer msgpack.PutEncoder(encoder)
	encoder.Reset(&buffer)
	encoder.UseCompactInts(true)
	encoder.SetCustomStructTag("json")
	err := encoder.Encode(value)
	return buffer.Bytes(), err
}

// decode unpacks into what `target` points to. No data counts as nil.
func decode(data []byte, target any) error {
	if len(data) == 0 {
		return nil
	}
	reader := newTreeReader(data)
	tree, err := reader.read(maxValueDepth)
	if err == nil {
		err = checkIntegers(tree, reflect.TypeOf(target))
	}
	if err != nil {
		return err
	}
	reader.rest.Reset(data)
	if err = reader.decoder.Decode(target); err == nil { // a failure can leave state behind
		reader.release()
	}
	return err
}

// sameValue ignores the order of map keys, which is random in Go.
func sameValue(a, b []byte) bool {
	if len(a) != len(b) || bytes.Equal(a, b) {
		return len(a) == len(b)
	}
	first, errA := newTreeReader(a).read(maxValueDepth)
	second, errB := newTreeReader(b).read(maxValueDepth)
	return errA == nil && errB == nil && reflect.DeepEqual(first, second)
}

// checkIntegers finds numbers that the library would silently truncate.
func checkIntegers(tree any, target reflect.Type) (err error) {
	if target == nil {
		return nil
	}
	for target.Kind() == reflect.Pointer {
		target = target.Elem()
	}
	kind := target.Kind()
	signed := kind >= reflect.Int && kind <= reflect.Int64
	unsigned := kind >= reflect.Uint && kind <= reflect.Uint64
	fits := true
	switch value := tree.(type) {
	case int64:
		fits = !unsigned && !(signed && reflect.Zero(target).OverflowInt(value))
	case uint64:
		fits = !(unsigned && reflect.Zero(target).OverflowUint(value)) &&
			!(signed && (value > math.MaxInt64 || reflect.Zero(target).OverflowInt(int64(value))))
	case []any:
		for i := 0; i < len(value) && err == nil; i++ {
			err = checkIntegers(value[i], elementType(target, ""))
		}
	case map[string]any:
		for name, item := range value {
			if err = checkIntegers(item, elementType(target, name)); err != nil {
				break
			}
		}
	}
	if !fits {
		return fmt.Errorf("%v does not fit %v", tree, target)
	}
	return err
}

var fieldTypes sync.Map // from a struct type to the types of its fields, by encoded name

// elementType returns nil if the container has no such element.
func elementType(container reflect.Type, name string) reflect.Type {
	switch container.Kind() {
	case reflect.Slice, reflect.Array, reflect.Map:
		return container.Elem()
	case reflect.Struct:
		fields, ok := fieldTypes.Load(container)
		if !ok {
			byName := map[string]reflect.Type{}
			for _, field := range reflect.VisibleFields(container) {
				byName[fieldName(field)] = field.Type
			}
			fields, _ = fieldTypes.LoadOrStore(container, byName)
		}
		return fields.(map[string]reflect.Type)[name]
	}
	return nil
}

func fieldName(field reflect.StructField) string {
	tag := field.Tag.Get("msgpack")
	if tag == "" {
		tag = field.Tag.Get("json")
	}
	if name, _, _ := strings.Cut(tag, ","); name != "" {
		return name
	}
	return field.Name
}

// storability finds out whether the values of a type survive saving and loading.
type storability struct {
	seen    map[reflect.Type]bool
	dynamic bool // it contains `any`, so only each value can tell
	err     error
}

func storabilityOf[T any]() *storability {
	s := &storability{seen: map[reflect.Type]bool{}}
	root := reflect.TypeOf((*T)(nil)).Elem()
	s.visit(root, root.String())
	return s
}

func (s *storability) visit(t reflect.Type, path string) {
	switch reflect.New(t).Interface().(type) {
	case msgpack.CustomDecoder, msgpack.Unmarshaler, encoding.BinaryUnmarshaler,
		encoding.TextUnmarshaler:
		return
	}
	if s.seen[t] {
		return
	}
	s.seen[t] = true
	switch kind := t.Kind(); {
	case kind == reflect.Interface && t.NumMethod() == 0:
		s.dynamic = true
	case kind == reflect.Interface || kind == reflect.Chan || kind == reflect.Func:
		s.err = fmt.Errorf("%s cannot be loaded; use a concrete type or tag it `msgpack:\"-\"`",
			path)
	case kind == reflect.Pointer || elementType(t, "") != nil:
		s.visit(t.Elem(), path)
	case kind == reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			field := t.Field(i)
			if fieldName(field) == "-" || field.Name == "_msgpack" {
				continue
			}
			if !field.IsExported() && !field.Anonymous {
				s.err = fmt.Errorf("%s.%s would not be saved; export it or tag it `msgpack:\"-\"`",
					path, field.Name)
				return
			}
			s.visit(field.Type, path+"."+field.Name)
		}
	}
}
