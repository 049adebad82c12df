package shardbus

import (
	"fmt"
	"maps"
	"reflect"
	"sync"
	"sync/atomic"
)

const typeKey = "$type"

// variants is replaced as a whole by each declaration, so that it is read without a lock.
type variants struct {
	members map[reflect.Type]map[string]reflect.Type // by interface and name
	names   map[reflect.Type]string                  // of the members that are records
}

var (
	allVariants atomic.Value
	declaring   sync.Mutex
)

func declaredVariants() variants {
	known, _ := allVariants.Load().(variants)
	return known
}

// Variant declares the types that the interface I may hold, so that I can be used in states,
// events, payloads and replies. Call it before StartWorker or the first message:
//
//	err := shardbus.Variant(map[string]Payment{"Card": Card{}, "Cash": Cash{}})
//
// A struct, or a pointer to one, is written with its name under the key "$type". Other members are
// told apart by their form, so there can be one integer, one text and so on. A further call adds
// members. An error has the code ErrInvalidArgument, and declares nothing.
func Variant[I any](members map[string]I) error {
	declaring.Lock()
	defer declaring.Unlock()
	t, known := reflect.TypeFor[I](), declaredVariants()
	if t.Kind() != reflect.Interface || t.PkgPath() == "" {
		return fail(ErrInvalidArgument, "%v cannot be a variant; declare an interface for it", t)
	}
	next := variants{map[reflect.Type]map[string]reflect.Type{}, map[reflect.Type]string{}}
	maps.Copy(next.members, known.members)
	maps.Copy(next.names, known.names)
	next.members[t] = map[string]reflect.Type{}
	maps.Copy(next.members[t], known.members[t])
	for name, member := range members {
		if problem := next.add(t, name, reflect.TypeOf(member)); problem != "" {
			return fail(ErrInvalidArgument, "member %q of %v %s", name, t, problem)
		}
	}
	allVariants.Store(next)
	return nil
}

func (all variants) add(variant reflect.Type, name string, member reflect.Type) (problem string) {
	if member == nil || name == "" {
		return "is incomplete; give a name and a value of the member's type"
	}
	s, own := shapeOf(pointee(member)), memberForm(member)
	for otherName, other := range all.members[variant] {
		if otherName == name && other != member {
			return fmt.Sprintf("is already %v; give %v another name", other, member)
		}
		if otherName != name && own != formNamed && memberForm(other) == own {
			return fmt.Sprintf("is %v, like %q; put one of them in a struct", own, otherName)
		}
	}
	switch earlier := all.names[s.Type]; {
	case own == "":
		return "has no fixed form; put it in a named field of a struct"
	case earlier != "" && earlier != name:
		return fmt.Sprintf("is already named %q; use one name for each type", earlier)
	case s.savedKeys[typeKey] != nil:
		return "has a field with the key $type; remove that field"
	case own == formNamed:
		all.names[s.Type] = name
	}
	all.members[variant][name] = member
	return ""
}

const formNamed form = "a record with its name"

func memberForm(member reflect.Type) form {
	switch s := shapeOf(pointee(member)); {
	case s.isRecord() && !s.asArray:
		return formNamed
	case s.isTime:
		return formExtension
	case s.textual:
		return formText
	case s.hasMethods():
		return ""
	case s.isSet:
		return formArray
	default:
		return s.form
	}
}

// named writes the content of an interface, with its name if it has one.
func (w *writer) named(v reflect.Value) error {
	if record := reflect.Indirect(v); record.Kind() == reflect.Struct {
		if name := declaredVariants().names[record.Type()]; name != "" {
			return w.record(record, shapeOf(record.Type()), name)
		}
	}
	return w.value(v, shapeOf(v.Type()))
}

func (w *writer) member(v reflect.Value, members map[string]reflect.Type) error {
	content, start, portable := v.Elem().Type(), w.out.Len(), w.portable
	w.portable = true
	err := w.named(copyOf(v.Elem()))
	if w.portable = portable; err != nil || !w.exact {
		return err
	}
	if members[declaredVariants().names[pointee(content)]] == content && !isNil(v.Elem()) {
		return nil
	}
	r := reader{treeReader: newTreeReader(w.since(start)), depth: maxStoredDepth}
	defer r.release()
	if loaded, _ := r.member(shapeOf(v.Type()), members); loaded != content {
		return fmt.Errorf("this %v would not come back as a member of %v; declare exactly that "+
			"type with Variant, and do not store it as nil", content, v.Type())
	}
	return nil
}

// member returns the type of the next value, without consuming it.
func (r *reader) member(s *shape, members map[string]reflect.Type) (reflect.Type, error) {
	found, _ := r.peek()
	if found == formMap {
		name, err := r.findName()
		if member := members[name]; err != nil || member != nil && memberForm(member) == formNamed {
			return member, err
		}
		if name != "" {
			return nil, r.refuse("the Variant %v has no member %.100q", s, name)
		}
	}
	var float reflect.Type // JavaScript sends 2.0 as an integer
	for _, member := range members {
		if own := memberForm(member); own == found {
			return member, nil
		} else if own == formFloat && found == formInteger {
			float = member
		}
	}
	if float == nil {
		return nil, r.misfit(found+" without "+typeKey, s)
	}
	return float, nil
}

func (r *reader) findName() (string, error) {
	defer r.seek(r.offset())
	size, err := r.length(formMap)
	for ; size > 0 && err == nil; size-- {
		var key, value any
		if key, err = r.read(r.depth); err == nil {
			value, err = r.read(r.depth)
		}
		if text, _ := key.(str); string(text) == typeKey {
			name, _ := value.(str)
			return string(name), err
		}
	}
	return "", err
}
