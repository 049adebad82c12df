package shardbus

// This file has the worker's side of "Dropping idle activations" in lib/wire/DURABLE.md.
//
// Go cannot see the goroutines that a handler leaves behind. A deactivation without a hook does not
// save their changes, but it follows their queued messages and closes Done before the next
// activation begins. So an activation is kept once it has such a message, or has called Done.

// keep locks the peer's mutex itself.
func (a *activation) keep() {
	if a.kind.durable() && !a.kept.Load() {
		a.session.peer.mu.Lock()
		defer a.session.peer.mu.Unlock()
		a.session.turns.keep(a)
	}
}

// keep asks the node to deactivate the entity, where it would otherwise drop it.
func (s *scheduler) keep(a *activation) {
	if a.kind.durable() && !a.kept.Swap(true) && s.session.welcome.drop && a.ctx.Err() == nil {
		s.session.send(control(kindEffect, a.number, effectKeep, []byte{}, 0, 0, "", []byte{}))
	}
}

func (s *scheduler) drop(activations dropped) {
	for _, number := range activations {
		if a := s.activations[number]; a != nil {
			s.forget(a)
		}
	}
}
