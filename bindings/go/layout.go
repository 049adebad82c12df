package shardbus

import (
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"

	"github.com/vmihailenco/tagparser/v2"
)

const orSkip = "or tag it `msgpack:\"-\"`"

var errUnexported = errors.New("it would not be saved; export it " + orSkip)

// field is a field of a struct, or of a struct that is embedded in it.
type field struct {
	reflect.StructField
	key, alias string
	owner      string // the name of the struct that declares it

	omitEmpty, intern, portable bool
	behindPointer               bool
	inlined                     bool // it is an embedded struct whose fields have their own keys
	notInJSON                   bool // it is tagged `json:"-"`

	cached *atomic.Pointer[shape] // filled on first use, because a type may contain itself
}

func (f *field) shape() *shape {
	if f.cached.Load() == nil {
		f.cached.Store(shapeOf(f.Type))
	}
	return f.cached.Load()
}

// in returns the field of a struct. If an embedded pointer on the path is nil, it is either
// allocated or the result is invalid.
func (f *field) in(v reflect.Value, allocate bool) reflect.Value {
	for _, i := range f.Index {
		if v.Kind() == reflect.Pointer {
			if v.IsNil() && !allocate {
				return reflect.Value{}
			} else if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		}
		v = exposed(v.Field(i))
	}
	return v
}

func (f *field) contains(inner *field) bool {
	return f == inner ||
		len(inner.Index) > len(f.Index) && reflect.DeepEqual(f.Index, inner.Index[:len(f.Index)])
}

// layout maps the fields of a struct to keys. Messages follow the rules of the MessagePack library.
// Stored data also has the fields that those rules would lose.
type layout struct {
	sent, saved         []*field
	sentKeys, savedKeys map[string]*field
	hidden              []*field // saved, but not sent
	pointers            []*field // embedded pointers whose fields are inlined, outermost first
	asArray, omits      bool
	unsaved             error // names a field that cannot be saved
}

func layoutOf(t reflect.Type) layout {
	l := layout{sentKeys: map[string]*field{}, savedKeys: map[string]*field{}}
	omitAll := false
	for i := 0; i < t.NumField(); i++ {
		declared := t.Field(i)
		text, forJSON := declared.Tag.Get("msgpack"), false
		if text == "" {
			text, forJSON = declared.Tag.Get("json"), true
		}
		tag := tagparser.Parse(text)
		f := &field{StructField: declared, key: tag.Name, alias: tag.Options["alias"],
			owner: t.Name(), omitEmpty: omitAll || tag.HasOption("omitempty"),
			intern: tag.HasOption("intern"), portable: tag.HasOption("portable"),
			cached: new(atomic.Pointer[shape])}
		if f.key == "" || f.key == "-" {
			f.key = f.Name
		}
		switch {
		case tag.Name == "-" && (!forJSON || holdsNoData(f.Type)):
		case f.Name == "_msgpack":
			l.asArray, omitAll = tag.HasOption("as_array") || tag.HasOption("asArray"), f.omitEmpty
		case tag.Name == "-":
			f.notInJSON, l.hidden = true, append(l.hidden, f)
		case !f.IsExported() && !f.Anonymous:
			l.unsaved = within("."+f.Name, errUnexported)
		case !f.Anonymous || tag.HasOption("noinline") || !l.inline(f, tag.HasOption("inline")):
			l.send(f)
		}
	}
	l.assignSavedKeys()
	return l
}

func holdsNoData(t reflect.Type) bool {
	t = pointee(t)
	return t.Kind() == reflect.Func || t.Kind() == reflect.Chan ||
		t.PkgPath() == "sync" && t.Name() != "Map"
}

func embedsItself(t reflect.Type, depth int) bool {
	const deepest = 32
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if f := t.Field(i); f.Anonymous && f.Tag.Get("msgpack") != "-" &&
			(depth == deepest || embedsItself(pointee(f.Type), depth+1)) {
			return true
		}
	}
	return false
}

func (l *layout) send(f *field) {
	l.sent, l.sentKeys[f.key], l.omits = append(l.sent, f), f, l.omits || f.omitEmpty
	if f.alias != "" && l.sentKeys[f.alias] == nil {
		l.sentKeys[f.alias] = f
	}
}

// inline adds the fields of an embedded struct, and returns false if it has to stay one field.
func (l *layout) inline(outer *field, forced bool) bool {
	if embedsItself(pointee(outer.Type), 0) {
		return false
	}
	inner, isPointer := shapeOf(pointee(outer.Type)), outer.Type.Kind() == reflect.Pointer
	fits := inner.isRecord()
	for _, f := range inner.sent {
		fits = fits && l.sentKeys[f.key] == nil
	}
	if !fits && !forced {
		return false
	}
	promote := func(f field) *field {
		f.Index = append([]int{outer.Index[0]}, f.Index...)
		f.behindPointer, f.portable = f.behindPointer || isPointer, f.portable || outer.portable
		return &f
	}
	for _, f := range inner.sent {
		if forced && l.sentKeys[f.key] != nil {
			l.hidden = append(l.hidden, promote(*f))
		} else {
			l.send(promote(*f))
		}
	}
	for _, f := range inner.hidden {
		l.hidden = append(l.hidden, promote(*f))
	}
	if outer.inlined = true; isPointer {
		l.pointers = append(l.pointers, outer)
	}
	for _, f := range inner.pointers {
		l.pointers = append(l.pointers, promote(*f))
	}
	if l.sentKeys[outer.key] == nil {
		l.sentKeys[outer.key] = outer
	}
	if inner.unsaved != nil {
		l.unsaved = within("."+outer.Name, inner.unsaved)
	}
	return true
}

// assignSavedKeys gives a field whose key is taken, such as a shadowed one, the key "Struct.Field".
func (l *layout) assignSavedKeys() {
	for key, f := range l.sentKeys {
		l.savedKeys[key] = f
	}
	l.saved = append(append(l.saved, l.sent...), l.hidden...)
	for _, fields := range [][]*field{l.saved, l.pointers} {
		for i, f := range fields {
			if holder := l.savedKeys[f.key]; holder != nil && holder != f {
				renamed := *f
				renamed.key = f.owner + "." + f.Name
				if fields[i] = &renamed; l.savedKeys[renamed.key] != nil {
					l.unsaved = within("."+f.Name,
						fmt.Errorf("another field has the key %q; rename it %s", f.key, orSkip))
				}
			}
			l.savedKeys[fields[i].key] = fields[i]
		}
	}
}
