package shardbus

import (
	"bytes"
	"fmt"
	"reflect"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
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

// decodePayload is decode for a message or reply, where a missing number must not become 0.
func decodePayload[T any](data []byte, target *T) error {
	if (len(data) == 0 || data[0] == msgpcode.Nil) && needsValue(typeOf[T]()) {
		return fmt.Errorf("there is no value; send one, or declare a *%v", typeOf[T]())
	}
	return decode(data, target)
}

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
	if data, err = fit(reader, reflect.TypeOf(target), strict); err != nil {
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
