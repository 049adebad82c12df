package shardbus

import "time"

// reports collects the entries of one COMPLETED.
type reports struct {
	ended, released packer
	ends, releases  int
	envelope        packer
}

func micros(d time.Duration) uint64 { return uint64((d + time.Microsecond - 1) / time.Microsecond) }

func (r *reports) count() int { return r.ends + r.releases }

func (r *reports) end(t *turn, data []byte) {
	timed, elements := t.kind == kindInvoke && t.owner.session.welcome.slots, 3
	if timed {
		elements++
	}
	r.ended = r.ended.array(elements).uint(t.turn).uint(uint64(t.outcome)).bytes(data)
	if r.ends++; timed {
		r.ended = r.ended.uint(micros(t.took))
	}
}

func (r *reports) release(turn uint64, held time.Duration) {
	r.released = r.released.array(2).uint(turn).uint(micros(held))
	r.releases++
}

// take returns the envelope, which is valid until the next take.
func (r *reports) take() []byte {
	p := r.envelope[:0].array(4 + min(r.releases, 1)).uint(kindCompleted).uint(0).null()
	if p = p.array(r.ends).raw(r.ended); r.releases > 0 {
		p = p.array(r.releases).raw(r.released)
	}
	*r = reports{ended: r.ended[:0], released: r.released[:0], envelope: p}
	return p
}
