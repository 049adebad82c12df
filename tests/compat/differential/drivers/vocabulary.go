// The names that generated Go types and values may use, and the description of a value.
package main

import (
	"fmt"
	"math/big"
	"net"
	"net/url"
	"reflect"
	"sort"
	"strings"
	"time"
)

type Stage string

type Card struct {
	Last4 string `json:"last4"`
	Limit int
}

type Embedding struct {
	Card
	Gold bool
}

type Ring struct{ Next *Ring }

// Lossy has Marshal methods that drop a field.
type Lossy struct{ Kept, Dropped byte }

func (l Lossy) MarshalBinary() ([]byte, error) { return []byte{l.Kept}, nil }

func (l *Lossy) UnmarshalBinary(data []byte) error {
	l.Kept = data[0]
	return nil
}

func newRing() *Ring {
	ring := &Ring{}
	ring.Next = ring
	return ring
}

func pointer[T any](value T) *T { return &value }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type tree = []any

func show(value any) tree {
	switch known := value.(type) {
	case nil:
		return tree{"nil", ""}
	case time.Time:
		return tree{"time", []tree{
			{"instant", known.UTC().String()}, {"zone", known.Location().String()}}}
	case url.URL:
		return tree{"url", known.String()}
	case net.IP, *big.Int, *big.Float, *big.Rat:
		return tree{fmt.Sprintf("%T", known), fmt.Sprint(known)}
	}
	v := reflect.ValueOf(value)
	name, parts := strings.TrimSpace(v.Kind().String()+" "+v.Type().Name()), []tree{}
	switch kind := v.Kind(); {
	case (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map) && v.IsNil():
		return tree{"nil " + name, ""}
	case kind == reflect.Pointer:
		return show(v.Elem().Interface())
	case kind == reflect.Slice || kind == reflect.Array:
		for i := 0; i < v.Len(); i++ {
			parts = append(parts, show(v.Index(i).Interface()))
		}
		return tree{name + " of " + v.Type().Elem().Kind().String(), parts}
	case kind == reflect.Map:
		name += " of " + v.Type().Elem().Kind().String()
		for _, key := range v.MapKeys() {
			parts = append(parts, entry(key.Interface(), show(v.MapIndex(key).Interface())))
		}
	case kind == reflect.Struct:
		for _, field := range reflect.VisibleFields(v.Type()) {
			if !field.Anonymous {
				parts = append(parts, showField(field, v.FieldByIndex(field.Index)))
			}
		}
	default:
		return tree{name, fmt.Sprintf("%+q", fmt.Sprint(value))}
	}
	sort.Slice(parts, func(a, b int) bool { return fmt.Sprint(parts[a]) < fmt.Sprint(parts[b]) })
	return tree{name, parts}
}

func entry(key any, value tree) tree { return tree{"entry", []tree{show(key), value}} }

func showField(field reflect.StructField, v reflect.Value) tree {
	tag, tagged := field.Tag.Lookup("msgpack")
	if !tagged {
		tag = field.Tag.Get("json")
	}
	name, option, _ := strings.Cut(tag, ",")
	switch {
	case name == "-":
		return entry(field.Name, tree{"hidden", fmt.Sprint("is zero: ", v.IsZero())})
	case name == "":
		name = field.Name
	}
	isEmpty := (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
	if option == "omitempty" && isEmpty {
		return entry(name, tree{"omitted", fmt.Sprint("is nil: ", v.IsNil())})
	}
	return entry(name, show(v.Interface()))
}
