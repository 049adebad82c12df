package shardbus

import (
	"math"
	"net/url"
	"reflect"
	"sync"
	"time"
)

// comparison checks what a type's own methods have loaded. Unlike reflect.DeepEqual, it lets a type
// define equality, and ignores what such methods are free to drop.
type comparison struct {
	pairs map[[2]any]bool // the pointers seen
	loose bool
}

// looselyEqual also ignores unexported and `json:"-"` fields, zones, and the spelling of a URL.
func looselyEqual(a, b reflect.Value) bool {
	return comparison{map[[2]any]bool{}, true}.equal(a, b)
}

func (seen comparison) ignores(f reflect.StructField) bool {
	return f.Tag.Get("msgpack") == "-" || holdsNoData(f.Type) ||
		seen.loose && (!f.IsExported() && !f.Anonymous || f.Tag.Get("json") == "-")
}

var equalityMethods sync.Map // by type; an invalid value if there is none

func equalityOf(t reflect.Type) (function reflect.Value) {
	if known, ok := equalityMethods.Load(t); ok {
		return known.(reflect.Value)
	}
	pointer := reflect.PointerTo(t)
	for _, name := range []string{"Cmp", "Equals", "Equal"} {
		if m, ok := pointer.MethodByName(name); ok && m.Type.NumIn() == 2 && m.Type.NumOut() == 1 &&
			(m.Type.In(1) == t || pointer.AssignableTo(m.Type.In(1))) &&
			(m.Type.Out(0).Kind() == reflect.Bool || m.Type.Out(0).Kind() == reflect.Int) {
			function = m.Func
		}
	}
	equalityMethods.Store(t, function)
	return function
}

// equal takes two addressable values.
func (seen comparison) equal(a, b reflect.Value) bool {
	if a.Type() != b.Type() {
		return false
	}
	// Time.Equal ignores the zone, whose rules for summer time a wrapper's MarshalBinary drops.
	if at, ok := a.Addr().Interface().(*time.Time); ok && !seen.loose && !isInstant(*at) &&
		at.Location().String() != "" {
		return formatZoned(*at) == formatZoned(b.Interface().(time.Time))
	}
	if method := equalityOf(a.Type()); method.IsValid() {
		if reflect.DeepEqual(a.Interface(), b.Interface()) { // a method may not take the zero value
			return true
		}
		if method.Type().In(1) != b.Type() {
			b = b.Addr()
		}
		result := method.Call([]reflect.Value{a.Addr(), b})[0]
		return result.IsZero() == result.CanInt() // 0 from Cmp, or true
	}
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		return seen.equalTargets(a, b)
	case reflect.Struct:
		if t := reflect.TypeFor[time.Time](); a.CanConvert(t) { // its fields differ for one instant
			return seen.equal(copyOf(a.Convert(t)), copyOf(b.Convert(t)))
		}
		if t := reflect.TypeFor[url.URL](); seen.loose && a.CanConvert(t) {
			first, second := a.Convert(t).Interface().(url.URL), b.Convert(t).Interface().(url.URL)
			return first.String() == second.String()
		}
		for i := 0; i < a.NumField(); i++ {
			if !seen.ignores(a.Type().Field(i)) &&
				!seen.equal(exposed(a.Field(i)), exposed(b.Field(i))) {
				return false
			}
		}
		return true
	case reflect.Slice, reflect.Array, reflect.Map:
		return a.Len() == b.Len() &&
			(reflect.DeepEqual(a.Interface(), b.Interface()) || seen.equalItems(a, b))
	case reflect.Float32, reflect.Float64:
		return a.Float() == b.Float() || math.IsNaN(a.Float()) && math.IsNaN(b.Float())
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return true
	}
	return a.Interface() == b.Interface()
}

func (seen comparison) equalTargets(a, b reflect.Value) bool {
	if a.IsNil() || b.IsNil() {
		return a.IsNil() == b.IsNil()
	}
	if a.Kind() == reflect.Interface {
		return seen.equal(copyOf(a.Elem()), copyOf(b.Elem()))
	}
	pair := [2]any{a.Interface(), b.Interface()}
	if pair[0] == pair[1] || seen.pairs[pair] {
		return true
	}
	seen.pairs[pair] = true
	return seen.equal(a.Elem(), b.Elem())
}

func (seen comparison) equalItems(a, b reflect.Value) bool {
	same := true
	if a.Kind() != reflect.Map {
		for i := 0; same && i < a.Len(); i++ {
			same = seen.equal(a.Index(i), b.Index(i))
		}
		return same
	}
	for items := a.MapRange(); same && items.Next(); {
		other := b.MapIndex(items.Key())
		same = other.IsValid() && seen.equal(copyOf(items.Value()), copyOf(other))
	}
	return same
}
