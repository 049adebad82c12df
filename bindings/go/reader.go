package shardbus

import (
	"fmt"
	"io"
	"math"
	"math/bits"
	"reflect"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

const orUpgrade = "; restore the type that stored it, or raise Version and convert it in an Upgrade"

// Followers and subscribers get events as they were stored, so no Upgrade can help them.
const orFit = "; read it as a type that fits, and add any new kind to its Variant"

// An announced length alone never allocates more items than this.
const maxPreallocated = 256

// reader decodes untrusted data into settable values. It never writes through a pointer, map or
// slice of an initial state, which New may share between entities.
type reader struct {
	*treeReader
	rules
	depth   int  // levels that are left
	mayOmit bool // the writer may have left out empty fields
	interns bool
}

func (r *reader) seek(offset int) { _, _ = r.rest.Seek(int64(offset), io.SeekStart) }

func (r *reader) peek() (form, error) {
	if r.rest.Len() == 0 {
		return "", io.ErrUnexpectedEOF
	}
	next := r.data[r.offset():]
	if r.interns && len(next) > 1 && next[1] == 0x80 &&
		(next[0] == msgpcode.FixExt1 || next[0] == msgpcode.FixExt2) {
		return formText, nil // an index into the decoder's dictionary
	}
	return formOf(next[0]), nil
}

// refuse adds the remedy.
func (r *reader) refuse(format string, args ...any) error {
	if r.named {
		format += orFit
	} else if r.exact {
		format += orUpgrade
	}
	return fmt.Errorf(format, args...)
}

func (r *reader) misfit(found any, s *shape) error {
	return r.refuse("%v does not fit %v", found, s)
}

func (r *reader) value(v reflect.Value, s *shape) error {
	// The result of an Upgrade may have a type name anywhere. A map may have such a key of its own.
	if r.stored && v.Kind() != reflect.Pointer && (v.Kind() != reflect.Map || r.upgraded) {
		if named := r.goType(); named != nil && v.Kind() == reflect.Interface {
			return r.concrete(v, s, named)
		}
	}
	return r.untagged(v, s)
}

func (r *reader) untagged(v reflect.Value, s *shape) error {
	found, err := r.peek()
	switch {
	case err != nil:
		return err
	case found == formNil:
		// A Marshal method may write nil for its zero value.
		if v.SetZero(); (r.exact || r.checked) && !isNil(v) && (s.trusted || !s.hasMethods()) {
			return r.misfit(found, s)
		}
		return r.decoder.DecodeNil()
	case s.isTime:
		return r.time(v, s, found)
	case s.decoder != byReflection:
		return r.custom(v, s, found)
	case r.stored && r.nilContainer(s, found):
		v.SetZero()
		return nil
	case v.Kind() == reflect.Interface:
		return r.dynamic(v, s, found)
	case v.Kind() == reflect.Pointer:
		detach(v)
		return r.value(v.Elem(), shapeOf(s.Elem()))
	case found == formMap || found == formArray:
		return r.nested(v, s, found)
	case found == formText || found == formBytes:
		return r.textOrBytes(v, s, found)
	}
	return r.scalar(v, s, found)
}

// nilContainer consumes a nil slice or map if one is next and fits the type.
func (r *reader) nilContainer(s *shape, found form) bool {
	next := r.data[r.offset():]
	if len(next) < 3 || next[1] != 0 || string(next[:3]) != emptyForms[found].forNil {
		return false
	}
	fits := (s.Kind() == reflect.Slice || s.Kind() == reflect.Map) && found == s.form ||
		s.isSet && found == formArray || s.Type == reflect.TypeFor[any]()
	if fits {
		r.seek(r.offset() + 3)
	}
	return fits
}

// detach makes a pointer point to a value of its own.
func detach(pointer reflect.Value) {
	own := reflect.New(pointer.Type().Elem())
	if !pointer.IsNil() {
		own.Elem().Set(pointer.Elem())
	}
	pointer.Set(own)
}

func (r *reader) scalar(v reflect.Value, s *shape, found form) error {
	if found != s.form && (found != formInteger || s.form != formFloat) {
		return r.misfit(found, s)
	}
	scalar, err := r.read(0)
	if err != nil {
		return err
	}
	fits := true
	switch x := scalar.(type) {
	case bool:
		v.SetBool(x)
	case float64:
		fits = r.setFloat(v, x, true)
	case int64: // negative
		if v.CanFloat() {
			fits = r.setFloat(v, float64(x), fitsFloat(uint64(-x)))
		} else if fits = v.CanInt() && !v.OverflowInt(x); fits {
			v.SetInt(x)
		}
	case uint64:
		if v.CanFloat() {
			fits = r.setFloat(v, float64(x), fitsFloat(x))
		} else if v.CanUint() {
			fits = !v.OverflowUint(x)
			v.SetUint(x)
		} else if fits = x <= math.MaxInt64 && !v.OverflowInt(int64(x)); fits {
			v.SetInt(int64(x))
		}
	}
	if !fits {
		return r.misfit(scalar, s)
	}
	return nil
}

func fitsFloat(magnitude uint64) bool {
	return bits.Len64(magnitude)-bits.TrailingZeros64(magnitude) <= 53
}

// setFloat rounds in a message, because most languages cannot send a float32.
func (r *reader) setFloat(v reflect.Value, number float64, unrounded bool) bool {
	v.SetFloat(number)
	unrounded = unrounded && (v.Float() == number || math.IsNaN(number))
	return !v.OverflowFloat(number) && (unrounded || !r.exact || r.upgraded && !r.strict)
}

// bytes reads a str or bin. The result may point into the data.
func (r *reader) bytes() ([]byte, error) {
	if r.interns {
		text, err := r.decoder.DecodeString()
		return []byte(text), err
	}
	return r.take(r.decoder.DecodeBytesLen())
}

func (r *reader) textOrBytes(v reflect.Value, s *shape, found form) error {
	if s.form != found && (r.strict || s.form != formText && s.form != formBytes) {
		return r.misfit(found, s)
	}
	data, err := r.bytes()
	switch {
	case err != nil:
	case v.Kind() == reflect.String:
		v.SetString(string(data))
	case v.Kind() == reflect.Slice:
		v.SetBytes(append([]byte{}, data...))
	default:
		err = r.checkLength(len(data), s)
		v.SetZero()
		copy(v.Bytes(), data)
	}
	return err
}

func (r *reader) checkLength(size int, array *shape) error {
	if size > array.Len() || r.strict && size < array.Len() {
		return r.misfit(fmt.Sprint("a length of ", size), array)
	}
	return nil
}

func (r *reader) length(found form) (size int, err error) {
	if found == formMap {
		size, err = r.decoder.DecodeMapLen()
	} else {
		size, err = r.decoder.DecodeArrayLen()
	}
	return size, r.check(size, r.depth, err)
}

func (r *reader) nested(v reflect.Value, s *shape, found form) error {
	size, err := r.length(found)
	r.depth--
	switch {
	case err != nil:
	case v.Kind() == reflect.Struct:
		err = r.record(v, s, found, size)
	case v.Kind() == reflect.Map && (found == formMap || s.isSet):
		err = r.mapOrSet(v, s, found, size)
	case found == s.form || found == formArray && s.form == formBytes && s.Elem().PkgPath() != "":
		err = r.list(v, s, size) // other languages write a list of small enums as an array
	default:
		err = r.misfit(found, s)
	}
	r.depth++
	return err
}

func (r *reader) list(v reflect.Value, s *shape, size int) error {
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(s.Type, min(size, maxPreallocated), min(size, maxPreallocated)))
	} else if err := r.checkLength(size, s); err != nil {
		return err
	}
	for i, item := 0, shapeOf(s.Elem()); i < size; i++ {
		if i == v.Len() {
			longer := reflect.MakeSlice(s.Type, min(size, 4*i), min(size, 4*i))
			reflect.Copy(longer, v)
			v.Set(longer)
		}
		if err := r.value(v.Index(i), item); err != nil {
			return withinItem(i, err)
		}
	}
	return nil
}
