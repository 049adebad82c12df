package shardbus

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Methods that the node calls.
const (
	saveMethod = "$save"
	viewMethod = "$view"
)

var goexitText = []byte("the handler called runtime.Goexit")

// turn runs one INVOKE, ACTIVATE or DEACTIVATE.
type turn struct {
	request
	peer     *peer
	owner    *activation
	size     int
	received time.Time
	readOnly bool
	started  bool // the peer's mutex guards it

	pace        *pace         // of its method
	began, took time.Duration // began is an uptime
	overdue     bool          // see slots

	aborted atomic.Bool     // nobody waits for its calls
	ctx     context.Context // of its handlers
	cancel  func()          // does nothing unless the method is cancellable

	// The application adds to these while the turn is open. Lock this mutex before the peer's.
	mu         sync.Mutex
	closed     atomic.Bool
	emitted    bool
	changes    changes
	effects    [][]byte
	passivates bool
	spoiled    error // fails the turn even if the handler ignores it

	openAsks atomic.Int32 // a goroutine may make one that outlives the turn

	loan // of a durable state

	outcome int
	data    []byte
	answers []answer // by call

	// These spare the usual turn its further allocations.
	oneCall   [1]incoming
	oneAnswer [1]answer
}

func (t *turn) handsOver() bool { return t.kind == kindDeactivate && t.reason == ReasonMoved }

func (t *turn) run() {
	t.outcome, t.data = outcomeFailed, goexitText
	defer func() {
		if t.outcome != outcomeDone {
			t.markUndone()
		}
		if t.close(); t.entered {
			t.leave()
		}
	}()
	switch t.kind {
	case kindInvoke:
		t.invoke()
	case kindActivate:
		t.activate()
	default:
		t.deactivate()
	}
}

func (t *turn) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed.Store(true)
}

func (t *turn) end(outcome int, err error) {
	t.outcome, t.data = outcome, nil
	if err != nil {
		t.data = []byte(clip(err.Error()))
	}
}

// guard runs code of the application, and logs how it failed.
func (t *turn) guard(what string, run func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
			t.peer.logf("shardbus: %v: %s: %v\n%s", t.owner, what, err, stackTrace(debug.Stack()))
		}
	}()
	if err = run(); err != nil {
		if _, refusal := forCaller(err); !refusal {
			t.peer.logf("shardbus: %v: %s failed: %v", t.owner, what, err)
		}
	}
	return err
}

func (t *turn) hook(what string, run func(context.Context, *turn) error) error {
	if run == nil {
		return nil
	}
	ctx := t.context(t.owner.ctx, incoming{})
	defer ctx.end()
	return t.guard(what, func() error { return run(ctx, t) })
}

// seal closes a durable turn to further changes, and makes them its data.
func (t *turn) seal(saves bool) error {
	t.close()
	err := t.spoiled
	if err == nil {
		err = t.audit()
	}
	if err == nil {
		t.saved, err = saves, t.collect(&t.changes, saves)
	}
	if l := t.owner.aliases; err == nil && saves && l != nil &&
		(t.owner.kind.persistence == PersistState || t.sampled || t.changes.state != nil || l.cheap()) {
		err = t.guard("saving", t.owner.checkAliases)
	}
	if err == nil && t.changes.state != nil && t.owner.kind.persistence == PersistEvents {
		t.cleanSnapshot()
	}
	if err == nil {
		t.outcome = outcomeDone
		t.data, err = t.changes.pack(t.owner.kind.version)
	}
	return err
}

// collect adds the state and the view to changes that need them.
func (t *turn) collect(c *changes, saves bool) (err error) {
	if saves {
		err = t.guard("saving", func() error { return t.owner.commit(c) })
	}
	if err == nil && t.owner.kind.view != nil && c.needView() {
		err = t.guard("View", func() error { return t.owner.addView(c) })
	}
	return err
}

// start loads and activates an entity that is not durable.
func (t *turn) start() error {
	o := &t.owner.object
	if o.state == nil {
		err := t.guard("loading", func() error { return o.load(o.saved, o.kind.loading) })
		if err != nil {
			return err
		}
	}
	if t.mode == modeLoadOnly {
		return nil
	}
	if err := t.hook("OnActivate", o.kind.onActivate); err != nil {
		if t.mode != modeResume {
			o.state = nil
		}
		return err
	}
	o.active, o.saved = true, nil
	return nil
}

func (t *turn) activate() {
	if t.aborted.Load() {
		t.end(outcomeExpired, nil)
		return
	}
	o := &t.owner.object
	var err error
	if o.kind.durable() {
		if err = t.guard("recovery", t.recover); err == nil {
			err = t.hook("OnActivate", o.kind.onActivate)
		}
		if err == nil {
			t.pin()
			err = t.seal(o.kind.onActivate != nil)
		}
		o.active, o.startError = err == nil, err
	} else {
		if t.state != nil {
			o.state, o.active, o.saved = nil, false, t.state
		}
		if !o.active {
			err = t.start()
		}
		t.end(outcomeDone, nil)
	}
	if err != nil {
		t.end(outcomeInactive, err)
	}
}

func (t *turn) deactivate() {
	o := &t.owner.object
	var err error
	wasActive := o.active
	if o.active = false; wasActive {
		if o.kind.durable() && o.kind.onDeactivate != nil && !t.owner.rolledBack {
			wasActive = t.enter()
		}
		err = t.hook("OnDeactivate", o.kind.onDeactivate)
	}
	t.end(outcomeDone, nil)
	switch {
	case o.kind.durable():
		if err == nil && wasActive && !t.owner.rolledBack {
			err = t.seal(o.kind.onDeactivate != nil)
		}
	case t.handsOver(): // even after a failed hook
		err = t.guard("saving", t.saveForMove)
	default:
		err = nil
	}
	if err != nil {
		t.end(outcomeFailed, err)
	}
}

func (t *turn) saveForMove() (err error) {
	o := &t.owner.object
	if t.data = o.saved; o.state != nil {
		t.data, err = o.save()
	}
	if limit := orDefault(t.stateLimit, t.owner.session.welcome.payload); len(t.data) > limit {
		return fmt.Errorf("its state has %d bytes, more than %d; raise the node's "+
			"max_state_bytes or shrink the state", len(t.data), limit)
	}
	return err
}

func (t *turn) expired(call incoming, now time.Duration) bool {
	return t.aborted.Load() || call.timeLeft > 0 && now-t.received.Sub(epoch) >= call.timeLeft
}

// prepare returns false if the turn ends before any call.
func (t *turn) prepare() bool {
	a, late := t.owner, true
	for _, call := range t.calls {
		late = late && t.expired(call, t.began)
	}
	var err error
	switch {
	case late:
		t.end(outcomeExpired, nil)
		return false
	case !a.active && a.kind.durable(): // it must never start empty
		err = fmt.Errorf("it was not recovered: %v", a.startError)
	case !a.active:
		err = t.start()
	}
	if err != nil {
		t.end(outcomeInactive, err)
		return false
	}
	if a.kind.durable() && !t.enter() {
		t.end(outcomeSkipped, nil)
		return false
	}
	if t.readOnly || t.owed != nil {
		t.peer.mu.Lock()
		defer t.peer.mu.Unlock()
		if a.shared = t.readOnly; t.owed != nil {
			a.owed = t.owed
		}
		a.session.turns.advance(a)
		a.session.turns.executor.dispatch()
	}
	return true
}

// invoke handles several calls only if another worker has declared a batch method for the type.
func (t *turn) invoke() {
	if !t.prepare() {
		return
	}
	durable := t.owner.kind.durable()
	answers := append(t.oneAnswer[:0], make([]answer, len(t.calls))...)
	var failure error
	ran := false
	for i, call := range t.calls {
		if failure == nil || !durable {
			var err error
			var started bool
			if answers[i], started, err = t.call(call); err != nil {
				failure = err
			}
			if !started && call.correlation == nil && answers[i].err != nil {
				t.peer.logf("shardbus: %v dropped a tell: %v", t.owner, answers[i].err)
			}
			ran = ran || started
		}
	}
	t.end(outcomeDone, nil)
	if failure != nil {
		if fault := t.undo(failure); fault != nil {
			failure, answers = fault, make([]answer, len(answers))
		}
	} else if !ran && answers[0].err != nil && t.wouldCreate() && t.owner.session.welcome.calls {
		t.end(outcomeRefused, answers[0].err)
	} else if durable {
		if failure = t.seal(ran && !t.readOnly); failure != nil {
			t.end(outcomeFailed, failure)
		} else if t.saved {
			t.owner.isNew = false
		}
	}
	countsTells := t.owner.session.welcome.calls && t.outcome != outcomeFailed
	for i, call := range t.calls {
		if durable && failure != nil && answers[i].err == nil {
			answers[i].err = fail(ErrHandlerFailed, "%v", failure)
		}
		if call.correlation == nil && !countsTells {
			answers[i].err = nil
		}
	}
	t.answers = answers
}

// wouldCreate is true for a tell that the node would take for the first write if it were reported
// as done, and so commit what the hooks do.
func (t *turn) wouldCreate() bool {
	k := t.owner.kind
	return t.owner.isNew && !t.readOnly && t.calls[0].correlation == nil &&
		(k.onActivate != nil || k.onDeactivate != nil)
}

// undo ends a turn whose handler has failed, or a durable one whose handler has refused its call.
// Refusals are common, so they avoid a recovery if they can. The result is the error of audit.
func (t *turn) undo(cause error) (fault error) {
	t.markUndone()
	if t.close(); t.readOnly {
		fault = t.audit()
	}
	k := t.owner.kind
	// After any other refusal, a program may rely on its hooks or on fresh unsaved fields.
	unnoticed := k.onActivate == nil && k.onDeactivate == nil && t.owner.copyable()
	creates := t.wouldCreate()
	switch reason, refusal := forCaller(cause); {
	case refusal && t.readOnly, refusal && (reason.Code == ErrRejected || unnoticed) && !creates &&
		t.spoiled == nil && len(t.changes.events) == 0 && t.reclaim():
		t.changes, t.effects, t.passivates = changes{}, nil, false
	case refusal && t.owner.session.welcome.calls:
		t.end(outcomeRefused, cause)
	default:
		t.end(outcomeFailed, cause)
	}
	return fault
}

// call returns the answer, whether the handler ran, and the error that undoes the turn.
func (t *turn) call(call incoming) (result answer, ran bool, failure error) {
	k := t.owner.kind
	if k.view != nil && call.method == viewMethod || k.durable() && call.method == saveMethod {
		t.changes.reindex = call.method == viewMethod
		return answer{payload: []byte{msgpcode.Nil}}, false, nil
	}
	handler, known := k.handlers[call.method]
	if !known {
		return answer{err: fail(ErrNoSuchMethod, "%s", call.method)}, false, nil
	}
	if t.expired(call, uptime()) {
		return answer{err: fail(ErrExpired, "the handler did not start in time")}, false, nil
	}
	ctx := t.context(t.ctx, call)
	defer ctx.end()
	ran = true
	err := t.guard(call.method, func() error {
		reply, err := handler.run(ctx, t, call.payload)
		if bad, is := err.(undecodable); is {
			ran = false
			return &Error{Code: ErrDecodeFailed, Text: call.method + ": " + bad.Error()}
		}
		if err != nil && handler.cancellable && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			if errors.Is(err, context.DeadlineExceeded) {
				return ErrTimeout
			}
			return ErrCancelled
		}
		if err == nil && call.correlation != nil {
			result.payload, err = t.encodeReply(reply)
		} else if v := reflect.ValueOf(reply); v.Kind() == reflect.Func && !v.IsNil() {
			k.notices.once(call.method, "returned a function or iterator, which is never called; "+
				"do its work in the handler")
		}
		return err
	})
	if err == nil {
		return result, ran, nil
	}
	reason, refusal := forCaller(err)
	if ran && (k.durable() || !refusal) {
		failure = err
	}
	return answer{err: reason}, ran, failure
}

func (t *turn) encodeReply(reply any) ([]byte, error) {
	data, err := encode(reply, t.owner.kind.saving.portable)
	if limit := t.owner.session.welcome.payload; err == nil && len(data) > limit {
		err = fmt.Errorf("the handler ran, but its reply of %d bytes exceeds the limit of %d "+
			"bytes; return less data per ask", len(data), limit)
	}
	return data, err
}
