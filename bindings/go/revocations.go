package shardbus

const maxRevocations = 16384

// revocations holds the activations that were discarded after they had ended. It never misses one.
// When it is full, it stands for all older activations too.
type revocations struct {
	numbers         map[uint64]bool
	newest, through uint64
}

func (r *revocations) add(activation uint64) {
	if r.numbers == nil || len(r.numbers) == maxRevocations {
		r.numbers, r.through = map[uint64]bool{}, r.newest
	}
	r.numbers[activation] = true
	if activation > r.newest {
		r.newest = activation
	}
}

func (r *revocations) has(activation uint64) bool {
	return activation <= r.through || r.numbers[activation]
}
