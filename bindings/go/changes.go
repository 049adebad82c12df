package shardbus

const (
	maxChangesBytes = 256 << 20 // a node takes no more for one turn
	itemOverhead    = 64
)

// changes is what one turn of a durable entity commits.
type changes struct {
	state, view      []byte
	initial          []byte // the state before a new entity's first events
	events           [][]byte
	erase            bool
	reindex          bool // the node has asked for the view
	tells, reminders []any
	reserved         int // bytes
}

// reserve is called before an item is added, so that the handler gets the error.
func (c *changes) reserve(size int) *Error {
	total := c.reserved + size + itemOverhead
	if total > maxChangesBytes {
		return changesTooLarge(total)
	}
	c.reserved = total
	return nil
}

func (c *changes) needView() bool {
	return !c.erase && (c.state != nil || len(c.events) > 0 || c.reindex)
}

func (c *changes) pack(version int) ([]byte, error) {
	elements := 7
	if c.initial != nil {
		elements += 2
	} else if c.view != nil {
		elements++
	} else if c.state == nil && !c.erase && len(c.events)+len(c.tells)+len(c.reminders) == 0 {
		return nil, nil
	}
	const headers = 16
	data := make(packer, 0, headers+len(c.state)+len(c.view))
	data = data.array(elements).uint(uint64(version)).bytes(c.state).array(len(c.events))
	for _, event := range c.events {
		data = data.bytes(event)
	}
	if data = data.boolean(c.erase).list(c.tells).list(c.reminders).array(0); elements > 7 {
		data = data.bytes(c.view)
	}
	if c.initial != nil {
		data = data.bytes(c.initial)
	}
	if len(data) > maxChangesBytes { // reservations leave out headers
		return nil, changesTooLarge(len(data))
	}
	return data, nil
}

func changesTooLarge(size int) *Error {
	return fail(ErrTooLarge, "the state, events and messages of one handler have %d bytes, "+
		"limit %d; split the entity or the work", size, maxChangesBytes)
}
