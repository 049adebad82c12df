package shardbus

// This file turns Go types into the shapes of lib/wire/RELEASES.md, which are texts and arrays.

import (
	"reflect"
	"strings"
	"time"
)

const anyShape = "any"

type role int

const (
	asState role = iota
	asEvent
	asParameters
	asResult // a reply or view, which the host only writes
)

// usage says how the values at one place are read or written.
type usage struct {
	role        role
	portable    bool // they are certain to be written in the portable forms
	initialised bool // a missing field keeps its value from New, which may depend on anything
}

func (use usage) stored() bool { return use.role == asState || use.role == asEvent }

// modelled is false where a set, decimal or UUID may have Go's own form. A reader takes both forms,
// so its shape stays the same when PortableValues changes.
func (use usage) modelled() bool { return use.role != asResult || use.portable }

// outliner makes one shape.
type outliner struct {
	partsLeft int // negative once the shape is too large to be used
	shortened bool
	enclosing []enclosingRecord
}

type enclosingRecord struct {
	name string
	reflect.Type
	usage
}

// whole returns the shape of a state, event, payload or result.
func (o *outliner) whole(t reflect.Type, use usage, depth int) any {
	target := underPointers(t)
	s, members := shapeOf(target), declaredVariants().members[target]
	isRecord := s.isRecord() && !s.asArray
	switch {
	case use.role == asParameters && isRecord:
		return []any{"union", "nil", o.record(s, "", use, depth)}
	case use.role == asEvent && members != nil:
		return o.union(members, use, depth)
	case use.role == asEvent && isRecord:
		// It is stored without a name, so it may be renamed, but no member of a Variant loads it.
		return []any{"union", o.record(s, "", use, depth)}
	case use.role == asEvent:
		return []any{"union", o.value(target, use, depth)}
	}
	return o.value(t, use, depth)
}

// underPointers is pointee for a type that may point to itself.
func underPointers(t reflect.Type) reflect.Type {
	for levels := 0; t.Kind() == reflect.Pointer && levels < maxDepth; levels++ {
		t = t.Elem()
	}
	return t
}

func (o *outliner) value(t reflect.Type, use usage, depth int) any {
	if o.partsLeft--; o.partsLeft < 0 || depth <= 0 {
		o.shortened = true
		return anyShape
	}
	switch s := shapeOf(t); {
	case s.hasMethods():
		return libraryShape(s, use)
	case t == reflect.TypeFor[time.Duration]():
		return "duration"
	case t.Kind() == reflect.Struct && s.asArray:
		return o.tuple(s, use, depth)
	case t.Kind() == reflect.Struct:
		return o.record(s, recordName(s.Name()), use, depth)
	case t.Kind() == reflect.Interface && declaredVariants().members[t] != nil:
		return optional(o.union(declaredVariants().members[t], use, depth-1))
	case containsItself(t):
		return anyShape
	case t.Kind() == reflect.Pointer:
		return optional(o.value(t.Elem(), use, depth-1))
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Map:
		use.initialised = false // their items are loaded into zero values
		if use.role == asParameters || !use.modelled() {
			return optional(o.collection(s, use, depth-1))
		}
		return o.collection(s, use, depth)
	case t.Kind() == reflect.Array:
		return o.collection(s, use, depth)
	case scalarShapes[s.form] != "":
		return scalarShapes[s.form]
	}
	return anyShape
}

var scalarShapes = map[form]string{
	formBool: "bool", formInteger: "int", formFloat: "float", formText: "str"}

// containsItself finds a recursion without a record, for which there is no ref.
func containsItself(t reflect.Type) bool {
	inner := t
	for levels := 0; levels < maxDepth; levels++ {
		switch inner.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			if inner = inner.Elem(); inner == t {
				return true
			}
		default:
			return false
		}
	}
	return false
}

// libraryShape knows the forms of a few types with Marshal methods.
func libraryShape(s *shape, use usage) any {
	switch {
	case s.isTime:
		return "time"
	case s.trusted && use.modelled() && s.Name() == "Decimal":
		return "decimal"
	case (s.trusted || s.PkgPath() == "uuid") && use.modelled() && s.Name() == "UUID":
		return "uuid"
	}
	return anyShape
}

func optional(inner any) any {
	if parts, _ := inner.([]any); inner == anyShape || len(parts) > 0 && parts[0] == "optional" {
		return inner
	}
	return []any{"optional", inner}
}

func (o *outliner) collection(s *shape, use usage, depth int) any {
	switch {
	case s.form == formBytes:
		return "bytes"
	case s.isSet && !use.modelled():
		return anyShape
	case s.isSet:
		return []any{"set", o.value(s.Key(), use, depth-1)}
	case s.Kind() == reflect.Map:
		return []any{"map", o.value(s.Key(), use, depth-1), o.value(s.Elem(), use, depth-1)}
	}
	return []any{"list", o.value(s.Elem(), use, depth-1)}
}

func (o *outliner) union(members map[string]reflect.Type, use usage, depth int) any {
	parts := []any{"union"}
	use.portable = true
	for _, name := range sortedNames(members) {
		if member := pointee(members[name]); memberForm(member) == formNamed {
			parts = append(parts, o.record(shapeOf(member), name, use, depth-1))
		} else {
			parts = append(parts, o.value(member, use, depth-1))
		}
	}
	return parts
}

func (o *outliner) tuple(s *shape, use usage, depth int) any {
	if len(s.pointers)+len(s.hidden) > 0 { // its length varies
		return anyShape
	}
	parts := []any{"tuple"}
	for _, f := range s.sent {
		parts = append(parts, o.field(f, use, depth-1))
	}
	return parts
}

// recordName drops the arguments of a generic type, whose names can be very long.
func recordName(name string) string {
	name, _, _ = strings.Cut(name, "[")
	return name
}

func (o *outliner) record(s *shape, name string, use usage, depth int) any {
	// Only a result's shape depends on the forms, so they must not keep others from being a ref.
	use.portable = use.portable && use.role == asResult
	own := enclosingRecord{name, s.Type, use}
	if o.nearest(name) == own && name != "" {
		return []any{"ref", name}
	}
	if o.partsLeft < 0 || depth <= 0 {
		o.shortened = true
		return anyShape
	}
	o.enclosing = append(o.enclosing, own)
	defer func() { o.enclosing = o.enclosing[:len(o.enclosing)-1] }()
	fields := []any{}
	for _, f := range describedFields(s, use) {
		inner := o.field(f, use, depth-1)
		// Go loads a record without any of its keys, and leaves some out of what it sends.
		entry := []any{f.key, inner, use.role != asResult || f.omitEmpty || f.behindPointer}
		if value, known := defaultOf(f, use); known {
			entry = append(entry, value)
		}
		fields = append(fields, entry)
		// A stored field that was renamed with an alias must count as renamed, because the release
		// before it could not load the new key.
		if use.role == asParameters && f.alias != f.key && s.sentKeys[f.alias] == f {
			fields = append(fields, []any{f.alias, o.field(f, use, depth-1), true})
		}
	}
	return []any{"record", name, fields}
}

func (o *outliner) nearest(name string) (found enclosingRecord) {
	for _, each := range o.enclosing {
		if each.name == name {
			found = each
		}
	}
	return found
}

func describedFields(s *shape, use usage) (fields []*field) {
	all, keys := s.sent, s.sentKeys
	if use.stored() {
		all, keys = s.saved, s.savedKeys
	}
	for _, f := range all {
		if keys[f.key] == f && f.omission() == nil {
			fields = append(fields, f)
		}
	}
	return fields
}

func (o *outliner) field(f *field, use usage, depth int) any {
	use.portable = use.portable || f.portable
	switch {
	case use.stored():
	case f.intern: // a repeated text is an index into the earlier ones
		return anyShape
	case f.behindPointer: // a nil embedded pointer is sent as a nil for each field
		return optional(o.value(f.Type, use, depth-1))
	}
	return o.value(f.Type, use, depth)
}
