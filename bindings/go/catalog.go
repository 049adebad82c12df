package shardbus

// catalog has a worker's types by name. It is nil in a client.
type catalog map[string]*kind

func newCatalog(config Config, types []Hosted) (catalog, *Error) {
	hosted := catalog{}
	for _, t := range types {
		k, err := t.compile(config)
		if err != nil {
			return nil, err
		}
		if first := hosted[k.name]; first != nil && first.source != k.source {
			return nil, fail(ErrInvalidArgument, "two types are named %s; rename one", k.name)
		}
		hosted[k.name] = k
	}
	return hosted, nil
}

func (c catalog) hasDefined() bool {
	for _, k := range c {
		if k.defined {
			return true
		}
	}
	return false
}

func (c catalog) announce(hello map[string]any, config Config, addresses, slots int) {
	if c == nil {
		return
	}
	types, behaviours := []any{}, map[string]any{}
	features := []string{"lifecycle", "durable", "transfer", "pressure", "calls", "workers", "clock",
		"slots", "close", "enqueue", "drop"}
	for name, k := range c {
		types, behaviours[name] = append(types, k.hosted), k.behaviour
		if k.view != nil && !listed(features, "views") {
			features = append(features, "views")
		}
	}
	hello["role"], hello["types"], hello["behaviours"] = "worker", types, behaviours
	hello["credit"] = []uint64{workerWindow.envelopes, workerWindow.bytes}
	hello["features"] = features
	hello["process"] = describeProcess(config, addresses, slots)
}

// packHello leaves out the descriptions that no type has asked for, if they would not fit a frame.
func (c catalog) packHello(hello map[string]any) ([]byte, *Error) {
	const frameBytes = 1 << 20
	if packed := control(kindHello, hello); len(packed) <= frameBytes {
		return packed, nil
	}
	for _, k := range c {
		if !k.defined && !k.subscribes() {
			delete(k.behaviour, "description")
		}
	}
	packed := control(kindHello, hello)
	if len(packed) > frameBytes {
		return nil, fail(ErrTooLarge, "the declarations of %d types have %d bytes, limit %d; "+
			"divide the types among several workers", len(c), len(packed), frameBytes)
	}
	return packed, nil
}

func (c catalog) check(w welcome, config Config) *Error {
	for name, k := range c {
		if k.subscribes() && !w.enqueue {
			return fail(ErrVersionMismatch, "node %s would ignore the subscriptions of %s; "+
				"upgrade it to 0.4.0", w.node, name)
		}
		if !w.lifecycle || k.needsStore && !w.durable || k.limited && !w.calls ||
			(k.needsWorkers || config.MaxPause > 0) && !w.workers || k.view != nil && !w.views {
			return fail(ErrConfigMismatch, "node %s is too old to run type %s; upgrade it",
				w.node, name)
		}
	}
	return nil
}
