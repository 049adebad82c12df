package shardbus

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"uuid"
)

// Libraries are recognised by name, so that the package depends on none of them.
const shopspring = "github.com/shopspring/decimal"

type scaledDecimal interface {
	Coefficient() *big.Int
	Exponent() int32
	StringFixed(places int32) string
}

type textMethods interface {
	encoding.TextMarshaler
	encoding.TextUnmarshaler
}

func (s *shape) hasMethods() bool { return s.encoder != byReflection || s.decoder != byReflection }

func isTextual(s *shape) bool {
	if s.encoder == byBinaryMethod && s.decoder == byBinaryMethod {
		// A wrapper inherits a MarshalText that drops the scale, so it keeps the binary form.
		pointer := reflect.PointerTo(s.Type)
		return pointer.Implements(reflect.TypeFor[textMethods]()) && (s.Name() == "UUID" ||
			s.PkgPath() == shopspring ||
			s.Name() == "Decimal" && !pointer.Implements(reflect.TypeFor[scaledDecimal]()))
	}
	return s.encoder == byTextMethod && s.decoder != byMsgpackMethod
}

func isTrusted(s *shape) bool {
	switch strings.TrimSuffix(s.PkgPath(), "/v5") + "." + s.Name() {
	case shopspring + ".Decimal", "github.com/google/uuid.UUID", "github.com/gofrs/uuid.UUID",
		"math/big.Int", "math/big.Rat", "math/big.Float":
		return s.textual
	}
	return s.isTime
}

// custom writes a type that has Marshal or Unmarshal methods. Only loading the result shows whether
// they lose something.
func (w *writer) custom(v reflect.Value, s *shape) (err error) {
	start, how := w.out.Len(), w.rules
	switch {
	case s.encoder == byReflection: // its Unmarshal method expects the forms of the library
		w.rules = rules{}
		err = w.reflected(v, s)
		w.rules = how
	// Version 0.2.0 wrote the result of MarshalText as bytes, but also reads it as text.
	case s.textual && !isNil(v) && (w.portable || w.stored && s.encoder == byTextMethod):
		err = w.text(v, s)
	default:
		err = w.EncodeValue(v)
	}
	if err == nil && w.out.Len() == start {
		if w.depth == 0 && !w.stored { // such as an empty RawMessage, which sends no payload
			return nil
		}
		err = fmt.Errorf("the Marshal method of %v wrote nothing; make it write one value", s)
	}
	if !w.stored || s.trusted {
		return err
	}
	if err == nil && (w.exact || v.IsZero()) {
		err = checkReload(v, w.since(start))
		if err != nil && w.lenient != nil && !v.IsZero() && keepsItsData(v, w.since(start)) {
			err = w.converted(err)
		}
	}
	if err != nil && v.IsZero() { // an unset date or enum often has no text that it can parse
		w.out.Truncate(start)
		return w.EncodeNil()
	}
	return err
}

func checkReload(v reflect.Value, encoded []byte) error {
	loaded := reflect.New(v.Type())
	if err := storing.decode(encoded, loaded.Interface()); err != nil {
		return fmt.Errorf("this %v could not be loaded (%s); store a valid value, or correct "+
			"its Marshal and Unmarshal methods", v.Type(),
			strings.TrimSuffix(strings.TrimSuffix(err.Error(), orUpgrade), orFit))
	}
	if !(comparison{pairs: map[[2]any]bool{}}).equal(v, loaded.Elem()) {
		return fmt.Errorf("this %v would come back changed; correct its Marshal and Unmarshal "+
			"methods, or give it an Equal method that ignores the difference", v.Type())
	}
	return nil
}

func (w *writer) text(v reflect.Value, s *shape) error {
	if s.PkgPath() == shopspring && s.Name() == "NullDecimal" {
		if !v.FieldByName("Valid").Bool() {
			return w.EncodeNil()
		}
		v = v.FieldByName("Decimal")
	}
	switch x := v.Addr().Interface().(type) {
	case scaledDecimal: // its own text turns 12.50 into 12.5
		const mostPlaces = 100
		if exponent := x.Exponent(); exponent > 0 || exponent < -mostPlaces {
			return w.EncodeString(fmt.Sprintf("%vE%+d", x.Coefficient(), exponent))
		}
		return w.EncodeString(x.StringFixed(-x.Exponent()))
	case *big.Int:
		if w.portable && x.IsInt64() {
			return w.EncodeInt(x.Int64())
		} else if w.portable && x.IsUint64() {
			return w.EncodeUint(x.Uint64())
		}
	case *big.Float:
		if w.stored && (x.Prec() != 64 || x.Mode() != big.ToNearestEven) { // as text is read back
			data, err := x.GobEncode()
			w.EncodeBytes(data)
			return err
		}
	}
	text, err := v.Addr().Interface().(encoding.TextMarshaler).MarshalText()
	w.EncodeString(string(text))
	return err
}

func (r *reader) custom(v reflect.Value, s *shape, found form) error {
	start := r.offset()
	item, err := r.read(r.depth) // checks lengths and depth, which the library does not
	if err != nil {
		return err
	}
	if r.exact { // a method may add to what is there
		v.SetZero()
	}
	target := v.Addr().Interface()
	text, isText := item.(str)
	data, _ := item.([]byte)
	if x, ok := target.(*big.Int); ok && found == formInteger {
		x.SetString(fmt.Sprint(item), 10)
	} else if x, ok := target.(*big.Float); ok && r.stored && len(data) > 0 && data[0] < ' ' {
		err = x.GobDecode(data) // it starts with a version number, unlike the text of 0.2.0
	} else if x, ok := target.(*uuid.UUID); ok && len(data) == len(x) {
		copy(x[:], data) // as the UUID libraries write it; this type has no UnmarshalBinary
	} else if x, ok := target.(encoding.TextUnmarshaler); ok && isText && s.textual {
		err = x.UnmarshalText(append([]byte{}, text...))
	} else {
		r.seek(start)
		err = r.decoder.DecodeValue(v)
	}
	if err != nil {
		return r.refuse("%v does not fit %v: %w", found, s, err)
	}
	return nil
}
