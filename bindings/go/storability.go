package shardbus

import (
	"errors"
	"fmt"
	"reflect"
)

// checkStorable finds what would be lost from every value of a type. The writer checks the rest.
func checkStorable(t reflect.Type) error {
	return within(t.String(), visitedTypes{}.check(t))
}

type visitedTypes map[reflect.Type]bool

func (seen visitedTypes) check(t reflect.Type) error {
	if seen[t] {
		return nil
	}
	seen[t] = true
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
			if err := seen.check(f.Type); err != nil {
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
