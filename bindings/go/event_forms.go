package shardbus

// Other languages may store a kind of event wrapped, or without its name. See lib/wire/EVENTS.md.

import (
	"reflect"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

const valueKey = "$value"

// packedFields has the values of a record as they are stored, since their widths have a meaning.
type packedFields map[string][]byte

// inOwnForm returns an event as this package would have stored it, if its declared type says how.
func inOwnForm(data []byte, declared reflect.Type) []byte {
	members := declaredVariants().members[declared]
	if members == nil && !shapeOf(pointee(declared)).isRecord() {
		return data
	}
	event := splitRecord(data)
	if event != nil && event[typeKey] == nil {
		if name := event.nameAmong(members); name != "" {
			return event.join(name)
		}
	}
	name := textIn(event[typeKey])
	if members != nil {
		declared = members[name]
	}
	if len(event) != 2 || event[valueKey] == nil || name == "" || declared == nil {
		return data
	}
	if s := shapeOf(pointee(declared)); s.isRecord() && s.savedKeys[valueKey] == nil {
		return unwrapped(event[valueKey], s).join(name)
	}
	return data
}

// unwrapped gives the items of an array, or a single value, to the fields in their order.
func unwrapped(value []byte, s *shape) packedFields {
	if fields := splitRecord(value); fields != nil {
		return fields
	}
	fields, items := packedFields{}, [][]byte{value}
	if isArray(value[0]) {
		items, _ = splitContainer(value)
	}
	for i, f := range s.saved[:min(len(s.saved), len(items))] {
		fields[f.key] = items[i]
	}
	return fields
}

// nameAmong finds the one member that has exactly these keys, or else has no further field.
func (event packedFields) nameAmong(members map[string]reflect.Type) string {
	var exact, complete []string
	for name, member := range members {
		switch own, fields := memberForm(member), shapeOf(pointee(member)).saved; {
		case own == formMap: // it takes every map without a name
			return ""
		case own != formNamed || !event.hasAll(fields):
		case len(fields) == len(event):
			exact = append(exact, name)
		case len(fields) > 0:
			complete = append(complete, name)
		}
	}
	if len(exact) == 0 {
		exact = complete
	}
	if len(exact) != 1 {
		return ""
	}
	return exact[0]
}

func (event packedFields) hasAll(fields []*field) bool {
	for _, f := range fields {
		if event[f.key] == nil {
			return false
		}
	}
	return true
}

func (event packedFields) join(name string) []byte {
	event[typeKey] = packer{}.text(name)
	out := packer{}.sized(msgpcode.Map16, uint64(len(event)))
	for _, key := range sortedNames(event) {
		out = out.text(key).raw(event[key])
	}
	return out
}

// splitRecord returns nil unless the data is a map whose keys are names.
func splitRecord(data []byte) packedFields {
	if len(data) == 0 || !isMap(data[0]) {
		return nil
	}
	parts, ok := splitContainer(data)
	fields := packedFields{}
	for i := 0; ok && i < len(parts); i += 2 {
		fields[textIn(parts[i])] = parts[i+1]
	}
	if !ok || fields[""] != nil {
		return nil
	}
	return fields
}

// splitContainer returns the items of an array, or the keys and values of a map in turn.
func splitContainer(data []byte) (parts [][]byte, ok bool) {
	r := reader{treeReader: newTreeReader(data), depth: maxStoredDepth}
	defer r.release()
	size, err := r.length(formOf(data[0]))
	if isMap(data[0]) {
		size *= 2
	}
	for len(parts) < size && err == nil {
		start := r.offset()
		_, err = r.read(r.depth)
		parts = append(parts, data[start:r.offset()])
	}
	return parts, err == nil && r.offset() == len(data)
}

// textIn returns "" unless the data is a text.
func textIn(data []byte) string {
	r := newTreeReader(data)
	defer r.release()
	tree, _ := r.read(0)
	text, _ := tree.(str)
	return string(text)
}
