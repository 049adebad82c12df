package shardbus

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"
)

// Persistence says what the node stores for an entity.
type Persistence int

const (
	// PersistNone keeps the state in memory. It survives moves, but not passivation or a crash.
	PersistNone Persistence = iota
	// PersistState stores the state after each handler that changed it.
	PersistState
	// PersistEvents stores what Entity.Emit is given, and snapshots of the state.
	PersistEvents
)

// Reason says why an entity is deactivated.
type Reason int

// The reasons of a deactivation.
const (
	ReasonMoved Reason = iota
	ReasonIdle
	ReasonEvicted
	ReasonRequested
	ReasonFailed
)

func (r Reason) String() string {
	if r < ReasonMoved || r > ReasonFailed {
		return fmt.Sprintf("reason %d", int(r))
	}
	return [...]string{"moved", "idle", "evicted", "requested", "failed"}[r]
}

// Upgrade converts a stored state or event of an older version. It decodes the old value into a
// variable of its choice, and returns the current form.
type Upgrade func(version int, decode func(old any) error) (any, error)

// Type describes an entity type whose state is an S. Get one from Define; a literal has none of its
// defaults. Add methods with Handle and HandleRead. Changes after StartWorker have no effect.
//
// All of S is saved, so its fields must be exported or tagged `msgpack:"-"`.
type Type[S any] struct {
	Name   string
	Shards int // fixed for the life of a cluster; default 256

	// New returns the state of an entity that has none. The default is the zero S. It also runs
	// before a state is loaded, to give their values to the fields that are not stored. For a
	// durable type it may run more often, so acquire resources in OnActivate.
	New func(id string) S
	// OnActivate runs before the first message. An error fails that message.
	OnActivate func(ctx context.Context, e *Entity[S]) error
	// OnDeactivate runs before the state is saved or dropped, but not after a crash or lost session.
	OnDeactivate func(ctx context.Context, e *Entity[S], reason Reason) error
	// OnDeadLetter is a handler that runs when a tell or reminder of a durable entity is given up.
	OnDeadLetter func(ctx context.Context, e *Entity[S], letter DeadLetter) error

	// IdleTimeout passivates an entity after this long without messages. After Define, 0 is the
	// default and a negative value means never. In a literal, 0 means never.
	IdleTimeout time.Duration

	MaxActive        int      // entities per node; 0: no limit
	MailboxMessages  int      // queue length at which senders are slowed; default 1000
	RestartOnFailure bool     // drop an entity whose handler failed; durable ones always are
	Remember         bool     // reactivate entities after a move or restart; needs a store
	Singletons       []string // ids that are always active

	MaxConcurrency int      // handlers that run at once on a node; 0: no limit
	Cancellable    []string // methods whose context is cancelled when their caller cancels
	Coalesce       []string // HandleRead methods that run once for identical asks queued together

	Redelivery       *Redelivery           // for the stored messages that it receives; nil: none
	MethodRedelivery map[string]Redelivery // replaces Redelivery for these methods

	Roles       []string // only a node with all of them runs the type; all its hosts must agree
	SpreadZones bool     // spread the shards evenly over the nodes' zones; likewise

	Persistence   Persistence
	SnapshotEvery int     // events between snapshots; default 100; negative: no snapshots
	Version       int     // stored with each state and event; default 1
	UpgradeState  Upgrade // needed to load an older state
	UpgradeEvent  Upgrade // needed to replay an older event
	// StrictState also refuses stored data that would load after a conversion: text as bytes or the
	// reverse, an array as a struct or a longer array, a record whose "$type" is not the name of its
	// struct, and a moved state with a key that its struct lacks. It refuses to store what is
	// otherwise converted or left out with a warning, such as a struct in an `any`.
	StrictState bool
	// View returns the small struct or map that Query finds for a durable entity, or nil for none.
	// It replaces one from the function View, whose type the node also learns.
	View func(state *S) any
	// Indexes has the fields of each index on the view, named as in a query: "a.b" is nested.
	Indexes [][]string

	KeepEvents  int  // events kept behind the latest snapshot; default: all; negative: none
	LeasedReads bool // a read trusts the shard's lease, and does not wait for the store

	handlers       map[string]handler
	events         *eventCodec
	replacedEvents reflect.Type
	typedView      viewer[S]
	subscriptions  []subscription
	onNotice       map[string]handler // by source type
	defined        bool
}

// Hosted is a *Type of any state.
type Hosted interface {
	compile(config Config) (*kind, *Error)
}

// Handle sets the handler of a method. An entity runs one at a time, on a goroutine that may block.
//
// ctx has the caller's deadline and trace, and ends when the handler returns. Pass it to Ask and
// Tell, so that a call cycle fails at once. An error that wraps a Code reaches the caller with that
// code; other errors and panics become ErrHandlerFailed. Any error rolls a durable entity back.
func Handle[S, P, R any](t *Type[S], method string,
	handle func(ctx context.Context, e *Entity[S], payload P) (R, error)) {
	if t.handlers == nil {
		t.handlers = map[string]handler{}
	}
	run := func(ctx context.Context, turn *turn, data []byte) (any, error) {
		var payload P
		if err := decodeParameters(data, &payload, turn.owner.kind.defined); err != nil {
			return nil, undecodable{err}
		}
		return handle(ctx, entityOf[S](turn), payload)
	}
	t.handlers[method] = handler{run: run, payload: reflect.TypeFor[P](),
		reply: reflect.TypeFor[R]()}
}

// HandleRead is Handle for a method that changes nothing. No state is saved after it, and such
// handlers of one entity may run in parallel.
func HandleRead[S, P, R any](t *Type[S], method string,
	handle func(ctx context.Context, e *Entity[S], payload P) (R, error)) {
	Handle(t, method, handle)
	added := t.handlers[method]
	added.readOnly = true
	t.handlers[method] = added
}

// Apply sets the function that changes the state for an event, in Entity.Emit and at recovery.
// It must be deterministic, which the worker checks by applying some events to a copy as well.
// For several kinds of events, make E an interface: see Variant. After Define, the first call
// also sets PersistEvents.
func Apply[S, E any](t *Type[S], apply func(state *S, event E)) {
	if t.defined && t.events == nil && t.Persistence == PersistState {
		t.Persistence = PersistEvents
	}
	if t.events != nil && t.events.declared != reflect.TypeFor[E]() {
		t.replacedEvents = t.events.declared
	}
	t.events = &eventCodec{
		declared: reflect.TypeFor[E](),
		encode: func(event any, how rules) ([]byte, error) {
			typed := event.(E)
			return how.encode(reflect.ValueOf(&typed).Elem())
		},
		accepts: func(event any) bool { _, ok := event.(E); return ok },
		apply: func(state any, data []byte, how rules) error {
			var event E
			err := how.decode(data, &event)
			if err == nil {
				apply(state.(*S), event)
			}
			return err
		},
	}
}

// View sets the function whose result Query finds for a durable entity: a small struct or map, or
// nil for none. The result is committed with each change. The function must change nothing itself.
func View[S, V any](t *Type[S], view func(state *S) V) {
	t.typedView = viewer[S]{func(state *S) any { return view(state) }, reflect.TypeFor[V]()}
}

type viewer[S any] struct {
	of       func(state *S) any // nil if the type has no view
	declared reflect.Type
}

func (t *Type[S]) viewer() viewer[S] {
	if t.View != nil {
		return viewer[S]{of: t.View}
	}
	return t.typedView
}

// undecodable is the error of a payload for which the handler was not called.
type undecodable struct{ error }

type handler struct {
	run         func(ctx context.Context, turn *turn, payload []byte) (any, error)
	readOnly    bool
	cancellable bool
	calls       *atomic.Uint64 // counted for the sample
	pace        *pace

	payload, reply reflect.Type // nil if they are not declared
	coalesces      bool
}

// decodingHandler is for a method whose payload the node writes.
func decodingHandler[S, P any](read func([]byte) (P, error),
	handle func(context.Context, *Entity[S], P) error) handler {
	run := func(ctx context.Context, turn *turn, data []byte) (any, error) {
		payload, err := read(data)
		if err != nil {
			return nil, undecodable{err}
		}
		return nil, handle(ctx, entityOf[S](turn), payload)
	}
	return handler{run: run, calls: new(atomic.Uint64), pace: new(pace)}
}

type eventCodec struct {
	declared reflect.Type
	encode   func(event any, how rules) ([]byte, error)
	accepts  func(event any) bool
	apply    func(state any, data []byte, how rules) error
}

// kind is a validated Type without its type parameter. Its states are pointers.
type kind struct {
	source  Hosted // the *Type that it was compiled from
	notices *notices

	name                           string
	shards, version, snapshotEvery int
	persistence                    Persistence
	restarts, needsStore, limited  bool
	needsWorkers, stateless        bool
	defined                        bool
	hosted                         []any
	saving, loading                rules
	behaviour, description         map[string]any
	handlers                       map[string]handler
	events                         *eventCodec
	upgradeState, upgradeEvent     Upgrade
	newState                       func(id string) any
	view                           func(state any) any
	onActivate, onDeactivate       func(context.Context, *turn) error

	stateType      reflect.Type
	viewType       reflect.Type // nil if it is not declared
	indexes        [][]string
	subscriptions  map[string]any // by source type, as in the description
	traits         traits
	hasNew         bool
	otherPace      pace        // of hooks, and of methods that Handle has not added
	writtenAliases sync.Map    // by shape; see checkAliases
	varies         atomic.Bool // an initial state was not known to be constant
	strays         atomic.Bool // a goroutine has used a state after its handler
}

func (k *kind) durable() bool { return k.persistence != PersistNone }

func (k *kind) subscribes() bool { return len(k.subscriptions) > 0 }

func orDefault[T ~int | ~int64](value, fallback T) T {
	if value == 0 {
		return fallback
	}
	return value
}

func listed(names []string, name string) bool {
	for _, each := range names {
		if each == name {
			return true
		}
	}
	return false
}

func (t *Type[S]) compile(config Config) (*kind, *Error) {
	own := *t
	notes, saving := &notices{typeName: t.Name, logf: config.logger()}, storing
	if saving.portable = config.PortableValues || t.defined; !t.StrictState {
		saving.lenient = notes
	}
	if err := t.validate(t.checkStorable(saving.lenient)); err != nil {
		return nil, err
	}
	k := &kind{name: t.Name, shards: orDefault(t.Shards, 256), version: orDefault(t.Version, 1),
		snapshotEvery: orDefault(t.SnapshotEvery, 100), persistence: t.Persistence,
		restarts: t.RestartOnFailure, needsStore: t.Remember || t.Persistence != PersistNone,
		source: t, notices: notes, saving: saving, loading: storing, behaviour: t.behaviour(),
		events: t.events, upgradeState: t.UpgradeState, upgradeEvent: t.UpgradeEvent,
		handlers: map[string]handler{}, limited: t.MaxConcurrency > 0,
		stateless: reflect.TypeFor[S]().Size() == 0, stateType: reflect.TypeFor[S](),
		traits: traitsOf(reflect.TypeFor[S]()), hasNew: t.New != nil, defined: t.defined}
	k.loading.strict, k.loading.allKeys = t.StrictState, t.StrictState || k.durable()
	for name, handler := range t.handlers {
		handler.cancellable, handler.calls = listed(t.Cancellable, name), new(atomic.Uint64)
		handler.pace, handler.coalesces = new(pace), listed(t.Coalesce, name)
		k.handlers[name] = handler
	}
	if err := t.declare(k); err != nil {
		return nil, fail(ErrInvalidArgument, "type %s: %v", t.Name, err)
	}
	k.newState = func(id string) any {
		var state S
		if own.New != nil {
			state = own.New(id)
		}
		return &state
	}
	if view := t.viewer(); view.of != nil {
		k.view = func(state any) any { return view.of(state.(*S)) }
		k.behaviour["view"], k.viewType = true, view.declared
	}
	for _, fields := range t.Indexes {
		k.indexes = append(k.indexes, append([]string{}, fields...)) // an array even if it is nil
	}
	if own.OnActivate != nil {
		k.behaviour["activation_hook"] = true
		k.onActivate = func(ctx context.Context, turn *turn) error {
			return own.OnActivate(ctx, entityOf[S](turn))
		}
	}
	if own.OnDeactivate != nil {
		k.behaviour["deactivation_hook"] = true
		k.onDeactivate = func(ctx context.Context, turn *turn) error {
			return own.OnDeactivate(ctx, entityOf[S](turn), turn.reason)
		}
	}
	if size := k.describe(); size > maxDescription && k.subscribes() {
		return nil, fail(ErrTooLarge, "the description of %s has %d bytes, limit %d; move its "+
			"subscriptions to a type with fewer methods", k.name, size, maxDescription)
	}
	return k, nil
}

func (t *Type[S]) checkStorable(lenient *notices) error {
	durable := t.Persistence != PersistNone
	if err := checkStorable(reflect.TypeFor[S](), lenient, durable); err != nil || t.events == nil {
		return err
	}
	if t.replacedEvents != nil { // the stored events of one would be replayed as the other
		err := fmt.Errorf("its events are both %v and %v; call Apply once, for an interface "+
			"whose members are declared with Variant", t.replacedEvents, t.events.declared)
		if lenient == nil {
			return err
		}
		lenient.once("the last Apply", "replaces the others: %v", err)
	}
	return checkStorable(t.events.declared, lenient, t.Persistence == PersistEvents)
}

func (t *Type[S]) validate(problem error) *Error {
	if err := checkText("the type's Name", t.Name, 1, maxName); err != nil {
		return err
	}
	for name := range t.handlers {
		if err := checkText("method", name, 0, maxMethod); err != nil {
			return err
		}
	}
	for _, name := range t.Cancellable {
		if _, known := t.handlers[name]; !known {
			problem = fmt.Errorf("%q is in Cancellable; add that method with Handle", name)
		}
	}
	for _, name := range t.Coalesce {
		if !t.handlers[name].readOnly {
			problem = fmt.Errorf("%q is in Coalesce; add that method with HandleRead", name)
		}
	}
	var text string
	switch {
	case problem != nil:
		text = problem.Error()
	case t.Name[0] == '$':
		text = "names that start with $ are reserved"
	case t.Shards < 0 || t.Shards > 65536:
		text = fmt.Sprintf("Shards is %d; use 1 to 65536", t.Shards)
	case t.idleTimeout() < 0 || t.MaxActive < 0 || t.MailboxMessages < 0 || t.Version < 0:
		text = "IdleTimeout, MaxActive, MailboxMessages and Version must not be negative"
	case t.MaxConcurrency < 0 || t.MaxConcurrency > 1_000_000:
		text = fmt.Sprintf("MaxConcurrency is %d; use 0 to 1000000", t.MaxConcurrency)
	case t.Persistence < PersistNone || t.Persistence > PersistEvents:
		text = fmt.Sprintf("Persistence is %d; use one of the Persist constants", t.Persistence)
	case t.Persistence == PersistEvents && t.events == nil:
		text = "PersistEvents needs a function for its events; call Apply"
	case t.Persistence == PersistNone && t.viewer().of != nil:
		text = "View needs a durable type; set Persistence"
	default:
		return nil
	}
	return fail(ErrInvalidArgument, "type %s: %s", t.Name, text)
}

func (t *Type[S]) behaviour() map[string]any {
	reads, singletons := []any{}, [][]byte{}
	for name, handler := range t.handlers {
		if handler.readOnly {
			reads = append(reads, []any{name, 1, 0, listed(t.Coalesce, name)})
		}
	}
	for _, id := range t.Singletons {
		singletons = append(singletons, []byte(id))
	}
	keys := map[string]any{"idle_timeout_ms": millis(t.idleTimeout()), "max_active": t.MaxActive,
		"mailbox_messages": orDefault(t.MailboxMessages, 1000), "remember": t.Remember,
		"singletons": singletons, "methods": reads, "persistence": int(t.Persistence),
		"max_concurrency": t.MaxConcurrency}
	if t.RestartOnFailure {
		keys["on_failure"] = 1
	}
	if t.KeepEvents > 0 {
		keys["keep_events"] = t.KeepEvents
	} else if t.KeepEvents < 0 {
		keys["keep_events"] = 0
	}
	if t.LeasedReads {
		keys["reads"] = 1
	}
	return keys
}
