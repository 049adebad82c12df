package shardbus

import (
	"encoding/binary"
	"math"
	"strings"
	"sync"
)

const (
	slotIDPrefix = "\xffsl1"
	slotIDBytes  = 18
	maxIdleSlots = 65536
	maxKeepMs    = math.MaxUint32 // a slot id needs $keep, and a node ignores a larger one
)

// idSlot gives operation ids to one call after another (lib/wire/PROTOCOL.md, "Slot ids").
type idSlot struct {
	name       [12]byte
	use        uint16
	generation uint64 // of its pool
}

func (s idSlot) id() []byte {
	id := append(make([]byte, 0, slotIDBytes), slotIDPrefix...)
	return binary.BigEndian.AppendUint16(append(id, s.name[:]...), s.use)
}

func isSlotID(operation string) bool {
	return len(operation) == slotIDBytes && strings.HasPrefix(operation, slotIDPrefix)
}

// idSlotPool holds the idle slots. A slot that is not released is never used again.
type idSlotPool struct {
	mu         sync.Mutex
	idle       []idSlot
	generation uint64
}

var idSlots idSlotPool

func (p *idSlotPool) take() idSlot {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		slot := p.idle[last]
		p.idle = p.idle[:last]
		return slot
	}
	slot := idSlot{generation: p.generation}
	binary.BigEndian.PutUint64(slot.name[:], random())
	binary.BigEndian.PutUint32(slot.name[8:], uint32(random()))
	return slot
}

// release may be called once for a call that has ended, if none of its attempts can still arrive.
func (p *idSlotPool) release(slot idSlot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slot.generation == p.generation && slot.use < math.MaxUint16 && len(p.idle) < maxIdleSlots {
		slot.use++
		p.idle = append(p.idle, slot)
	}
}

// discard drops all slots, including those of running calls.
func (p *idSlotPool) discard() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = nil
	p.generation++
}
