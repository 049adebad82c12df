package shardbus

import (
	"errors"
	"fmt"
	"reflect"
)

// typeCheck finds what would be lost from every value of a type. The writer checks the rest.
type typeCheck struct {
	lenient bool // `json:"-"` fields are collected instead of checked
	hidden  []*field
	visited map[reflect.Type]bool
}

// checkStorable is strict unless it is given a place for warnings.
func checkStorable(t reflect.Type, lenient *notices, durable bool) error {
	seen := typeCheck{lenient: lenient != nil}
	err := seen.check(t)
	for i := 0; err == nil && i < len(seen.hidden); i++ {
		f := seen.hidden[i]
		if reason := f.omission(); reason != nil {
			lenient.once(f.String(), leftOut, reason)
		} else if err = seen.check(f.Type); durable {
			lenient.once(f.String(), "is stored although it is tagged `json:\"-\"`; add "+
				"`msgpack:\"-\"` to leave it out, or `msgpack:%q` to store it and also send it in "+
				"messages (StrictState stores it without sending it or warning)", f.key)
		}
	}
	return within(t.String(), err)
}

// omission says why a `json:"-"` field is never stored, or returns nil for a field that is.
func (f *field) omission() error {
	if !f.notInJSON {
		return nil
	}
	if !f.IsExported() && !f.Anonymous {
		return errUnexported
	}
	s := f.shape()
	s.check.Do(func() {
		s.unstorable = (&typeCheck{lenient: true}).check(s.Type)
		if s.unstorable == nil && !s.hasMethods() && s.form == "" {
			_, s.unstorable = rules{}.encode(reflect.New(s.Type).Elem()) // such as a complex number
		}
	})
	return s.unstorable
}

func (seen *typeCheck) check(t reflect.Type) error {
	if seen.visited[t] {
		return nil
	}
	if seen.visited == nil {
		seen.visited = map[reflect.Type]bool{}
	}
	seen.visited[t] = true
	s := shapeOf(t)
	if err := checkMethods(s); err != nil || s.encoder != byReflection {
		return err
	}
	switch t.Kind() {
	case reflect.Chan, reflect.Func:
		return errors.New("a function or channel cannot be saved; remove it " + orSkip)
	case reflect.Interface:
		members := declaredVariants().members[t]
		if members == nil && t.NumMethod() > 0 {
			return fmt.Errorf("the interface %v cannot be loaded; declare its members with "+
				"Variant, use a concrete type, %s", t, orSkip)
		}
		for name, member := range members {
			if err := seen.check(member); err != nil {
				return within(".("+name+")", err)
			}
		}
	case reflect.Map:
		if err := seen.check(t.Key()); err != nil {
			return err
		}
		return seen.check(t.Elem())
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return seen.check(t.Elem())
	case reflect.Struct:
		for _, f := range s.saved {
			if f.notInJSON && seen.lenient {
				seen.hidden = append(seen.hidden, f)
			} else if !f.IsExported() && !f.Anonymous {
				return within("."+f.Name, errUnexported)
			} else if err := seen.check(f.Type); err != nil {
				return within("."+f.Name, err)
			}
		}
	}
	return s.unsaved
}

func checkMethods(s *shape) error {
	if s.encoder != s.decoder && s.encoder != byMsgpackMethod && s.decoder != byMsgpackMethod {
		return errors.New("it cannot be loaded; give it matching Marshal and Unmarshal methods " +
			orSkip)
	}
	if s.encoder == byReflection || s.Kind() != reflect.Struct || s.NumField() == 1 {
		return nil
	}
	// Go promotes the methods of an embedded time.Time, which then save nothing else.
	for i := 0; i < s.NumField(); i++ {
		if f := s.Field(i); f.Anonymous && encoderOf(pointee(f.Type)) == s.encoder {
			return fmt.Errorf("it would save only its embedded %s; name that field, %s",
				f.Name, orSkip)
		}
	}
	return nil
}
