package shardbus

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"
)

// A stored `any` whose plain form would load as another type is {"$go": ["[]string", value]}.
const (
	goKey    = "$go"
	goPrefix = "\x81\xa3" + goKey + "\x92"
)

var builtinTypes = func() map[string]reflect.Type {
	byName := map[string]reflect.Type{reflect.TypeFor[any]().String(): reflect.TypeFor[any]()}
	for _, value := range []any{false, "", 0, int8(0), int16(0), int32(0), int64(0), uint(0),
		uint8(0), uint16(0), uint32(0), uint64(0), float32(0), 0.0, struct{}{}, time.Time{},
		time.Second, json.Number("")} {
		byName[reflect.TypeOf(value).String()] = reflect.TypeOf(value)
	}
	return byName
}()

// builtinType returns nil unless the name is that of a type which needs no declaration.
func builtinType(name string) reflect.Type {
	const longest = 200
	outer, rest, nested := strings.Cut(name, "]")
	if !nested || len(name) > longest {
		return builtinTypes[name]
	}
	switch key, item := builtinTypes[strings.TrimPrefix(outer, "map[")], builtinType(rest); {
	case item != nil && outer == "[":
		return reflect.SliceOf(item)
	case item != nil && key != nil:
		return reflect.MapOf(key, item)
	}
	return nil
}

// dynamic writes an interface.
func (w *writer) dynamic(v reflect.Value) error {
	if v.IsNil() {
		return w.EncodeNil()
	}
	if members := declaredVariants().members[v.Type()]; members != nil {
		return w.member(v, members)
	}
	if v.Type() == reflect.TypeFor[error]() && !w.stored {
		return w.EncodeString(v.Interface().(error).Error())
	}
	if w.stored && w.sizedInteger(v.Interface()) {
		return nil
	}
	content, start := copyOf(v.Elem()), w.out.Len()
	if !w.stored || !isNil(content) && isPlain(v.Interface()) {
		return w.named(content)
	}
	t := content.Type()
	if builtinType(t.String()) == t {
		w.out.WriteString(goPrefix)
		w.EncodeString(t.String())
		return w.named(content)
	}
	if err := w.named(content); err != nil || !w.exact {
		return err
	}
	if formOf(w.since(start)[0]) == formExtension && checkReload(v, w.since(start)) == nil {
		return nil // a type from msgpack.RegisterExt
	}
	refusal := fmt.Errorf("a %v in an interface would come back as another type; declare the field "+
		"with that type, or with an interface that is given to Variant", t)
	if w.lenient == nil || declaredVariants().names[pointee(t)] != "" {
		return refusal
	}
	if err := w.plainCopy(content, start); err != nil {
		return err
	}
	return w.converted(refusal)
}

// isPlain is true if an `any` loads the value's plain form as the same type.
func isPlain(value any) bool {
	switch x := value.(type) {
	case bool, string, int8, float32, float64, []byte, []any:
		return true
	case time.Time:
		return isInstant(x)
	case map[string]any:
		_, ambiguous := x[goKey]
		return !ambiguous
	case map[any]any:
		for key := range x {
			if _, isText := key.(string); !isText {
				return true
			}
		}
	}
	return false
}

// meansInt is true if a stored 32-bit integer is an int. An `any` loads an integer in the width of
// its encoding, and no width is left for int. So it gets the values that have a shorter encoding.
func meansInt(number int64) bool { return number >= math.MinInt16 && number <= math.MaxInt32 }

// sizedInteger writes an integer if its width can tell its type.
func (w *writer) sizedInteger(value any) (written bool) {
	switch x := value.(type) {
	case int:
		return meansInt(int64(x)) && w.EncodeInt32(int32(x)) == nil
	case int16:
		return w.EncodeInt16(x) == nil
	case int32:
		return !meansInt(int64(x)) && w.EncodeInt32(x) == nil
	case int64:
		return w.EncodeInt64(x) == nil
	case uint8:
		return w.EncodeUint8(x) == nil
	case uint16:
		return w.EncodeUint16(x) == nil
	case uint32:
		return w.EncodeUint32(x) == nil
	case uint64:
		return w.EncodeUint64(x) == nil
	}
	return false
}

// goType consumes the name of a Go type if one is next.
func (r *reader) goType() (t reflect.Type) {
	if start := r.offset(); bytes.HasPrefix(r.data[start:], []byte(goPrefix)) {
		r.seek(start + len(goPrefix))
		name, _ := r.bytes()
		if t = builtinType(string(name)); t == nil || t.Kind() == reflect.Interface {
			r.seek(start)
			return nil
		}
	}
	return t
}

// concrete reads a value of type t into an interface.
func (r *reader) concrete(v reflect.Value, s *shape, t reflect.Type) error {
	if !t.AssignableTo(s.Type) {
		return r.refuse("%v is no member of %v, whose members Variant must declare", t, s)
	}
	content := reflect.New(t).Elem()
	if !v.IsNil() && v.Elem().Type() == t {
		content.Set(v.Elem())
	}
	err := r.untagged(content, shapeOf(t))
	v.Set(content)
	return err
}

func (r *reader) dynamic(v reflect.Value, s *shape, found form) error {
	if members := declaredVariants().members[s.Type]; members != nil {
		t, err := r.member(s, members)
		if err != nil {
			return err
		}
		return r.concrete(v, s, t)
	}
	value, err := r.plain(found)
	if text, ok := value.(string); ok && s.Type == reflect.TypeFor[error]() {
		value = errors.New(text)
	}
	if err != nil {
		return err
	}
	if !reflect.TypeOf(value).AssignableTo(s.Type) {
		return r.refuse("the members of %v are not declared with Variant", s)
	}
	v.Set(reflect.ValueOf(value))
	return nil
}

// plain reads a value for which nothing is declared.
func (r *reader) plain(found form) (any, error) {
	start := r.offset()
	switch found {
	case formMap:
		return r.plainMap()
	case formArray:
		var items []any
		err := r.nested(reflect.ValueOf(&items).Elem(), shapeOf(reflect.TypeFor[[]any]()), found)
		return items, err
	case formText:
		text, err := r.bytes()
		return string(text), err
	case formBytes, formExtension: // the library would allocate any announced length
		if _, err := r.read(0); err != nil {
			return nil, err
		}
		r.seek(start)
	}
	value, err := r.decoder.DecodeInterface()
	if at, ok := value.(time.Time); ok {
		return r.located(at, r.data[start]), err
	}
	if x, ok := value.(int32); ok && r.stored && meansInt(int64(x)) {
		return int(x), err
	}
	return value, err
}

// plainMap returns a map[string]any, or a map[any]any if a key is not text.
func (r *reader) plainMap() (any, error) {
	size, err := r.length(formMap)
	if err != nil {
		return nil, err
	}
	r.depth--
	var pair [2]any
	var others map[any]any
	texts, slots := map[string]any{}, reflect.ValueOf(&pair).Elem()
	s := shapeOf(reflect.TypeFor[any]())
	for ; size > 0; size-- {
		pair = [2]any{}
		if err := r.value(slots.Index(0), s); err != nil {
			return nil, within("[key]", err)
		}
		if err := r.value(slots.Index(1), s); err != nil {
			return nil, withinItem(pair[0], err)
		}
		if key, ok := pair[0].(string); ok {
			texts[key] = pair[1]
		} else if key, ok := pair[0].([]byte); ok && !r.strict {
			texts[string(key)] = pair[1]
		} else if pair[0] != nil && !reflect.TypeOf(pair[0]).Comparable() {
			return nil, r.misfit(fmt.Sprintf("a map with a %T as a key", pair[0]), s)
		} else if others == nil {
			others = map[any]any{pair[0]: pair[1]}
		} else {
			others[pair[0]] = pair[1]
		}
	}
	if r.depth++; others == nil {
		return texts, nil
	}
	for key, value := range texts {
		others[key] = value
	}
	return others, nil
}
