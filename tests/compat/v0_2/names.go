// Every exported name of the Go package of shardbus 0.2.0, with its type. It only has to compile.
package main

import (
	"context"
	"time"

	sb "shardbus"
)

// In the order of errors.txt.
var codes = []sb.Code{
	sb.ErrTimeout, sb.ErrUnknownOutcome, sb.ErrNoSuchMethod, sb.ErrNoSuchType,
	sb.ErrHandlerFailed, sb.ErrOverloaded, sb.ErrMailboxFull, sb.ErrTooLarge, sb.ErrMalformed,
	sb.ErrBadFrame, sb.ErrUnknownKind, sb.ErrNoSession, sb.ErrIdentitySet,
	sb.ErrVersionMismatch, sb.ErrClusterMismatch, sb.ErrConfigMismatch, sb.ErrNotAuthorised,
	sb.ErrDuplicateNode, sb.ErrStaleIncarnation, sb.ErrBusy, sb.ErrNotReady, sb.ErrExpired,
	sb.ErrStopped, sb.ErrWouldDeadlock, sb.ErrDecodeFailed, sb.ErrInvalidArgument,
	sb.ErrAddressInUse, sb.ErrStaleOwner, sb.ErrTooManyHops, sb.ErrNoSuchNode,
	sb.ErrUnreachable, sb.ErrExhausted, sb.ErrNoReply, sb.ErrBadAddress, sb.ErrInternal,
	sb.ErrStalePlan, sb.ErrCallCycle, sb.ErrOperationConflict, sb.ErrReplyEvicted,
	sb.ErrStoreUnavailable, sb.ErrStoreCorrupt, sb.ErrRecoveryFailed, sb.ErrRevisionConflict,
}

type (
	ctx = context.Context
	S   = struct{}
	E   = *sb.Entity[S]
	T   = *sb.Type[S]
)

// has compiles if the value is assignable to V.
func has[V any](...V) {}

func _(c *sb.Client, w *sb.Worker, r sb.Ref, e E) {
	has[func(ctx, sb.Config) (*sb.Client, error)](sb.Connect)
	has[func(ctx, sb.Config, ...sb.Hosted) (*sb.Worker, error)](sb.StartWorker)
	has[func(string, string) sb.Ref](c.Entity, w.Entity, e.Ref)
	has[func(ctx) error](c.Flush, c.Close, w.Flush, w.Stop)
	has[func(string) sb.Ref](r.WithOperation)
	has[func(sb.RetryPolicy) sb.Ref](r.WithRetry)
	has[func(ctx, string, any) error](r.Tell)
	has[func(ctx, sb.Ref, string, any) (int, error)](sb.Ask[int])
	has[func(ctx, sb.Trace) ctx](sb.WithTrace)
	has[func(ctx) sb.Trace](sb.TraceFrom)
	has[func(T, string, func(ctx, E, int) (bool, error))](
		sb.Handle[S, int, bool], sb.HandleRead[S, int, bool])
	has[func(T, func(*S, int))](sb.Apply[S, int])
	has[func() string](e.ID, sb.ReasonIdle.String)
	has[func() *S](e.State)
	has[func() <-chan struct{}](e.Done)
	has[func() uint64](e.Revision)
	has[func(any) error](e.Emit)
	has[func() error](e.Erase, e.Passivate)
	has[func(sb.Timer) error](e.SetTimer, e.SetReminder)
	has[func(string) error](e.CancelTimer, e.CancelReminder)
}

func _(t T, c sb.Config, p sb.RetryPolicy, timer sb.Timer, trace sb.Trace) {
	has[sb.Hosted](t)
	has[*string](&t.Name, &c.Cluster, &c.Name, &c.ClientKey, &c.ServerKey, &timer.Name,
		&timer.Method, &trace.Parent, &trace.State)
	has[*int](&t.Shards, &t.MaxActive, &t.MailboxMessages, &t.SnapshotEvery, &t.Version,
		&p.MaxAttempts)
	has[*bool](&t.RestartOnFailure, &t.Remember)
	has[*[]string](&t.Singletons, &c.Addresses)
	has[*time.Duration](&t.IdleTimeout, &c.Timeout, &p.AttemptTimeout, &p.Backoff, &p.MaxBackoff,
		&timer.After, &timer.Every)
	has[*any](&timer.Payload)
	has[*sb.Persistence](&t.Persistence)
	has[*sb.Upgrade](&t.UpgradeState, &t.UpgradeEvent)
	has[func(int, func(any) error) (any, error)](t.UpgradeState)
	has[func(string) S](t.New)
	has[func(ctx, E) error](t.OnActivate)
	has[func(ctx, E, sb.Reason) error](t.OnDeactivate)
	has[func(string, ...any)](c.Logf)
}

func _(code sb.Code, e *sb.Error, u *sb.UndeliveredError) {
	has[error](code, e, u, u.Err)
	has[func() bool](code.Retryable, code.MayHaveHappened)
	has[func() error](e.Unwrap, u.Unwrap)
	has[func(error) bool](e.Is)
	has[*sb.Code](&e.Code)
	has[*string](&e.Text)
	has[*uint64](&u.Count)
}

func init() {
	for i, value := range []sb.Persistence{sb.PersistNone, sb.PersistState, sb.PersistEvents} {
		expect(int(value) == i)
	}
	for i, value := range []sb.Reason{
		sb.ReasonMoved, sb.ReasonIdle, sb.ReasonEvicted, sb.ReasonRequested, sb.ReasonFailed} {
		expect(int(value) == i)
	}
}
