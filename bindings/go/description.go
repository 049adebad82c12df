package shardbus

// This file has what a type tells the node about itself. See lib/wire/RELEASES.md.

import (
	"encoding/json"
	"reflect"
)

// The node takes 64 KiB of its own encoding, in which negative integers are wider.
const maxDescription = 60 << 10

// Describe returns the descriptions that a worker of these types would send, as a JSON object by
// type name. It needs no node. Save the result, and `shardbusctl releases check FILE` says whether
// this build can be deployed. An error has the code ErrInvalidArgument.
func Describe(types ...Hosted) ([]byte, error) {
	hosted, err := newCatalog(Config{Logf: func(string, ...any) {}}, types)
	if err != nil {
		return nil, err
	}
	byName := map[string]any{}
	for name, k := range hosted {
		byName[name] = k.description
	}
	text, cause := json.Marshal(byName)
	if cause != nil {
		return nil, fail(ErrInvalidArgument, "cannot write the descriptions: %v", cause)
	}
	return append(text, '\n'), nil
}

// describe makes the largest shapes less exact until the description fits, and returns its size.
func (k *kind) describe() int {
	const mostParts = 8192
	for limit := mostParts; ; limit /= 2 {
		all := outlines{limit: limit, known: map[outlineKey]any{}}
		k.description = k.descriptionBy(&all)
		packed, _ := encode(k.description, false) // it has only plain values of a bounded depth
		if len(packed) > maxDescription && limit > 0 {
			continue
		}
		if k.behaviour["description"] = packed; all.shortened && k.defined {
			k.notices.once("the description", "is too large, so releases are not compared in its "+
				"deepest fields; split the type, or raise Version when you change them")
		}
		return len(packed)
	}
}

func (k *kind) descriptionBy(all *outlines) map[string]any {
	methods := map[string]any{}
	for name, h := range k.handlers {
		flags := []any{}
		if h.coalesces {
			flags = append(flags, "coalesce")
		}
		if h.readOnly {
			flags = append(flags, "read_only")
		}
		methods[name] = map[string]any{"flags": flags,
			"parameters": all.of(h.payload, usage{role: asParameters}),
			"reply":      all.of(h.reply, usage{role: asResult, portable: k.defined})}
	}
	var events reflect.Type
	if k.persistence == PersistEvents || k.defined && k.events != nil {
		events = k.events.declared
	}
	whole := map[string]any{"version": k.version, "defined": k.defined, "methods": methods,
		"persistence": [...]string{"none", "state", "events"}[k.persistence],
		"open":        k.behaviour["handlers"] == nil,
		"state":       all.of(k.stateType, usage{role: asState, initialised: k.hasNew}),
		"events":      all.of(events, usage{role: asEvent}),
		"view":        all.of(k.viewType, usage{role: asResult, portable: true})}
	if len(k.indexes) > 0 {
		whole["indexes"] = k.indexes
	}
	if k.subscribes() {
		whole["subscriptions"] = k.subscriptions
	}
	upgrade := k.upgradeState
	if k.persistence == PersistEvents {
		upgrade = k.upgradeEvent
	}
	if k.defined && k.version > 1 && upgrade == nil {
		whole["upgrades"] = false
	}
	return whole
}

// outlines has the shapes of one description, each with at most `limit` parts.
type outlines struct {
	limit     int
	known     map[outlineKey]any
	shortened bool
}

type outlineKey struct {
	reflect.Type
	usage
}

// of takes nil for a type that is not declared.
func (all *outlines) of(t reflect.Type, use usage) any {
	const deepest = 56 // the node allows 64 levels
	key := outlineKey{t, use}
	for depth := deepest; t != nil && depth > 0 && all.known[key] == nil; depth = depth * 3 / 4 {
		o := outliner{partsLeft: all.limit}
		var found any = anyShape
		// The codec of a type that the program never encodes may panic.
		_ = contained(func() error { found = o.whole(t, use, depth); return nil })
		if all.shortened = all.shortened || o.shortened; o.partsLeft >= 0 {
			all.known[key] = found
		}
	}
	if all.known[key] == nil {
		all.known[key] = anyShape
	}
	return all.known[key]
}
