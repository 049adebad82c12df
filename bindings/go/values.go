package shardbus

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/tagparser/v2"
)

const maxValueDepth = 1000

// encode packs an application's value.
func encode(value any) ([]byte, error) {
	if err := inspect(reflect.ValueOf(value), maxValueDepth, false); err != nil {
		return nil, err
	}
	return marshal(value)
}

// encodeStored packs a state or event, and refuses one that would lose fields.
func encodeStored(value any) ([]byte, error) {
	if err := inspect(reflect.ValueOf(value), maxValueDepth, true); err != nil {
		return nil, err
	}
	return marshal(value)
}

func marshal(value any) ([]byte, error) {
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
func decode(data []byte, target any) error { return unmarshal(data, target, false) }

// unmarshal refuses unknown fields if it is strict, since the next save would drop them for good.
func unmarshal(data []byte, target any, strict bool) (err error) {
	if len(data) == 0 {
		return nil
	}
	defer func() {
		if cause := recover(); cause != nil { // such as an array as the key of a map[any]any
			err = fmt.Errorf("%v", cause)
		}
	}()
	reader := newTreeReader(data)
	tree, err := reader.read(maxValueDepth)
	if err == nil {
		err = checkFit(tree, reflect.TypeOf(target), strict)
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

// checkFit finds numbers that the library would silently truncate and, if strict, fields that it
// would skip.
func checkFit(tree any, target reflect.Type, strict bool) (err error) {
	if target == nil {
		return nil
	}
	target = pointee(target)
	strict = strict && storabilityOf(target).decoder == byReflection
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
			err = checkFit(value[i], elementType(target, ""), strict)
		}
	case map[string]any:
		for name, item := range value {
			element := elementType(target, name)
			if strict && element == nil && kind == reflect.Struct && !strings.HasPrefix(name, "$") {
				return fmt.Errorf("%v has no field for the stored key %q; add one, or raise "+
					"Version and drop the key in an Upgrade", target, name)
			}
			if err = checkFit(item, element, strict); err != nil {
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
			fields, _ = fieldTypes.LoadOrStore(container, fieldsOf(container))
		}
		return fields.(map[string]reflect.Type)[name]
	}
	return nil
}

// fieldsOf includes the fields of embedded structs, which the library may inline.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	byName := map[string]reflect.Type{}
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		if !isEncoded(field) {
			continue
		}
		tag, inner := tagOf(field), pointee(field.Type)
		byName[tag.Name] = field.Type
		if alias, ok := tag.Options["alias"]; ok {
			byName[alias] = field.Type
		}
		if field.Anonymous && inner.Kind() == reflect.Struct && !tag.HasOption("noinline") {
			for name, promoted := range fieldsOf(inner) {
				if byName[name] == nil {
					byName[name] = promoted
				}
			}
		}
	}
	return byName
}

func pointee(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func isEncoded(field reflect.StructField) bool {
	return (field.IsExported() || field.Anonymous) && tagOf(field).Name != "-"
}

// tagOf reads the tag as the library does.
func tagOf(field reflect.StructField) *tagparser.Tag {
	text := field.Tag.Get("msgpack")
	if text == "" {
		text = field.Tag.Get("json")
	}
	tag := tagparser.Parse(text)
	if tag.Name == "" {
		tag.Name = field.Name
	}
	return tag
}
