package shardbus

const (
	inlineStateBytes = 4096
	partBytes        = 128 << 10
	partWindow       = 1 << 20 // a PING waits behind at most this much state
	partAckBytes     = 64 << 10
)

// parts carries the data of turns that is too large for one envelope.
type parts struct {
	session  *session
	incoming map[uint64][]byte // by turn
	outgoing []outgoingState

	sent, confirmed, received, announced uint64 // bytes
}

type outgoingState struct {
	turn uint64
	rest []byte
	done func()
}

func (p *parts) receive(next part) {
	paced := p.session.welcome.transfer
	if paced && len(next.data) == 0 { // the node has withdrawn the turn
		delete(p.incoming, next.turn)
		return
	}
	p.incoming[next.turn] = append(p.incoming[next.turn], next.data...)
	p.received += uint64(len(next.data))
	if paced && p.received-p.announced >= partAckBytes {
		p.announced = p.received
		p.session.send(control(kindPartAck, p.received))
	}
}

// complete returns all data of a turn. It is a copy, so keeping it does not keep the frame.
func (p *parts) complete(turn uint64, last []byte) []byte {
	data := append(p.incoming[turn], last...)
	delete(p.incoming, turn)
	return data
}

// sendExcess returns what fits the report. It never waits, so that the report keeps its place.
func (p *parts) sendExcess(turn uint64, data []byte) []byte {
	for limit := p.session.welcome.payload; len(data) > limit; data = data[limit:] {
		p.send(turn, data[:limit])
	}
	return data
}

// sendState sends all of it as the window allows, and then calls done.
func (p *parts) sendState(turn uint64, state []byte, done func()) {
	p.outgoing = append(p.outgoing, outgoingState{turn, state, done})
	p.acknowledged(p.confirmed)
}

func (p *parts) acknowledged(total uint64) {
	p.confirmed = total
	for len(p.outgoing) > 0 && p.sent < p.confirmed+partWindow {
		state := &p.outgoing[0]
		size := min(len(state.rest), partBytes)
		p.send(state.turn, state.rest[:size])
		if state.rest = state.rest[size:]; len(state.rest) == 0 {
			state.done()
			p.outgoing[0], p.outgoing = outgoingState{}, p.outgoing[1:]
		}
	}
}

func (p *parts) send(turn uint64, data []byte) {
	p.sent += uint64(len(data))
	p.session.send(control(kindPart, turn, data))
}
