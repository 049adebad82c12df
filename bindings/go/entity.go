package shardbus

import "time"

// What an EFFECT or a reminder change asks for.
const (
	effectPassivate = iota
	effectSet
	effectCancel
	effectSave
	effectKeep
)

const (
	maxDelay         = 365 * 24 * time.Hour
	maxReminderDelay = 100 * maxDelay // with the calls feature
)

// Entity is what a handler or hook gets of its entity. In a durable type, all that it does through
// the Entity is committed when it returns nil, except asks. After it has returned, only ID, Ref and
// Done may be used.
type Entity[S any] struct {
	turn  *turn
	state *S
}

// Timer describes a message from an entity to itself. Setting one replaces that of the same name.
type Timer struct {
	Name    string        // at most 128 bytes
	After   time.Duration // until the first message; 0: Every, or at once
	Every   time.Duration // between messages; 0: there is only one
	Method  string
	Payload any
}

func entityOf[S any](t *turn) *Entity[S] { return &Entity[S]{t, t.owner.state.(*S)} }

// ID returns the entity's id.
func (e *Entity[S]) ID() string { return e.turn.id }

// State returns the state. Under PersistEvents, change it only through Emit. Do not keep the
// pointer after the handler has returned, because a durable entity may continue with a copy.
func (e *Entity[S]) State() *S {
	t := e.turn
	if !t.borrowed.Load() { // first, so that the end of the turn sees this or is seen below
		t.borrowed.Store(true)
	}
	if t.closed.Load() && t.owner.kind.durable() {
		return t.lateState(e.state).(*S)
	}
	return e.state
}

// Ref returns a reference for messages from this entity to another.
func (e *Entity[S]) Ref(typeName, id string) Ref {
	return Ref{peer: e.turn.peer, turn: e.turn, typeName: typeName, id: id}
}

// Done is closed when this activation has ended for any reason, even without OnDeactivate.
func (e *Entity[S]) Done() <-chan struct{} {
	e.turn.owner.keep() // a drop may arrive after the next activation has begun
	return e.turn.owner.ctx.Done()
}

// Revision counts the events or changes of state of a durable entity. An erase counts as one.
func (e *Entity[S]) Revision() uint64 { return e.turn.owner.revision }

// Emit passes the event to the function given to Apply, as it will be decoded at recovery, and
// stores it under PersistEvents. After an error, a durable entity is rolled back.
func (e *Entity[S]) Emit(event any) error {
	t, a := e.turn, e.turn.owner
	return t.change("emit", needsWrite, func() error {
		if t.changes.erase {
			return fail(ErrInvalidArgument, "%v cannot emit a %T after Erase, which would delete "+
				"it; emit it in a later message", a, event)
		}
		if a.kind.events == nil || !a.kind.events.accepts(event) {
			return fail(ErrInvalidArgument, "no function given to Apply takes a %T", event)
		}
		data, err := a.kind.events.encode(event, a.kind.saving)
		if err == nil {
			err = t.applyChecked(data)
		}
		if err != nil {
			return fail(ErrInvalidArgument, "cannot store a %T: %v", event, err).because(err)
		}
		if a.kind.persistence == PersistEvents {
			if err := t.changes.reserve(len(data)); err != nil {
				return err
			}
			t.changes.events = append(t.changes.events, data)
			a.revision++
		}
		return nil
	})
}

// Erase deletes a durable entity's state, events and reminders after this handler, and passivates
// the entity. Emit fails after it.
func (e *Entity[S]) Erase() error {
	return e.turn.change("erase", needsWrite|needsStore, func() error {
		e.turn.changes.erase = true
		return nil
	})
}

// Passivate deactivates the entity after this handler. The next message starts a new activation.
func (e *Entity[S]) Passivate() error { return e.turn.effect(effectPassivate, Timer{}) }

// SetTimer sets a timer, which moves with the entity and ends with its passivation or a crash.
func (e *Entity[S]) SetTimer(timer Timer) error { return e.turn.effect(effectSet, timer) }

// CancelTimer does nothing if there is no such timer.
func (e *Entity[S]) CancelTimer(name string) error {
	return e.turn.effect(effectCancel, Timer{Name: name})
}

// SetReminder sets a stored timer, which activates a passivated entity and survives any restart.
// The type must be durable.
func (e *Entity[S]) SetReminder(timer Timer) error { return e.turn.remind(effectSet, timer) }

// CancelReminder does nothing if there is no such reminder.
func (e *Entity[S]) CancelReminder(name string) error {
	return e.turn.remind(effectCancel, Timer{Name: name})
}

const (
	needsWrite = 1 << iota
	needsStore
)

// change runs `apply` while the turn cannot be sealed. An error spoils a durable turn, since a
// handler that ignored it would confirm what was never stored.
func (t *turn) change(action string, needs int, apply func() error) (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	problem := ""
	switch {
	case t.closed.Load():
		problem = "its handler has returned; send it a message that does so"
	case needs&needsWrite != 0 && t.readOnly:
		problem = "the handler is read-only; add it with Handle"
	case needs&needsStore != 0 && !t.owner.kind.durable():
		problem = "its type is not durable; set Persistence"
	}
	if problem == "" {
		err = apply()
	} else {
		err = fail(ErrInvalidArgument, "%v cannot %s: %s", t.owner, action, problem)
	}
	if !t.closed.Load() && t.spoiled == nil {
		t.spoiled = err
	}
	return err
}

func (t *turn) effect(what int, timer Timer) error {
	return t.change("change a timer or passivate", 0, func() error {
		fields, err := timer.fields(what, t.owner.kind, maxDelay)
		if err != nil {
			return err
		}
		effect := control(kindEffect, append([]any{t.activation}, fields...)...)
		if err := t.changes.reserve(len(effect)); err != nil {
			return err
		}
		t.effects = append(t.effects, effect)
		t.passivates = t.passivates || what == effectPassivate
		return nil
	})
}

func (t *turn) remind(what int, timer Timer) error {
	return t.change("change a reminder", needsStore, func() error {
		longest := maxDelay
		if t.owner.session.welcome.calls {
			longest = maxReminderDelay
		}
		fields, err := timer.fields(what, t.owner.kind, longest)
		if err != nil {
			return err
		}
		if err := t.changes.reserve(len(pack(fields...))); err != nil {
			return err
		}
		t.changes.reminders = append(t.changes.reminders, fields)
		return nil
	})
}

func (t Timer) fields(what int, k *kind, longest time.Duration) ([]any, *Error) {
	if err := checkText("the timer's name", t.Name, 0, maxMethod); err != nil {
		return nil, err
	}
	if what != effectSet {
		return []any{what, []byte(t.Name), 0, 0, "", []byte{}}, nil
	}
	if t.After == 0 {
		t.After = t.Every
	}
	if t.After < 0 { // a time that has just passed
		t.After = 0
	}
	if t.After > longest || t.Every < 0 || t.Every > longest {
		return nil, fail(ErrInvalidArgument, "timer %q has After %v and Every %v; use 0 to %d days",
			t.Name, t.After, t.Every, longest/(24*time.Hour))
	}
	if _, known := k.handlers[t.Method]; !known && t.Method != "$passivate" {
		return nil, fail(ErrInvalidArgument, "timer %q calls %q, which is no method of %s",
			t.Name, t.Method, k.name)
	}
	m, err := newMessage(k.name, "", t.Method, t.Payload, k.saving.portable)
	if err != nil {
		return nil, err
	}
	return []any{what, []byte(t.Name), millis(t.After), millis(t.Every), t.Method, m.payload}, nil
}
