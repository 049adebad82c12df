// The names that the Go package of shardbus 0.3.0 added, with their types. It only has to compile.
package main

import (
	"context"
	"time"

	sb "shardbus"
)

type ctx = context.Context

// has compiles if the value is assignable to V.
func has[V any](...V) {}

func _(c *sb.Client, w *sb.Worker, it *sb.Iterator[int], r *sb.Rejected, d sb.DeadLetter) {
	has[func(ctx) string](sb.MessageID)
	has[func(ctx) time.Time](sb.Now)
	has[func(ctx) (sb.Caller, bool)](sb.CallerFrom)
	has[func(string, any) error](sb.Reject)
	has[func(map[string]error) error](sb.Variant[error])
	has[func(ctx, string) *sb.Iterator[string]](c.StoredIDs)
	has[func(ctx, *sb.Client, string, sb.QueryOptions) *sb.Iterator[sb.Row[int]]](sb.Query[int])
	has[func(ctx, sb.Ref, string, any) *sb.Iterator[int]](sb.Watch[int])
	has[func() map[string]int](w.LostStates)
	has[func(ctx, time.Duration) error](w.RunUntilSignal)
	has[func()](it.Close)
	has[func() bool](it.Next)
	has[func() int](it.Value)
	has[func() error](it.Err, r.Unwrap)
	has[func(any) error](r.Details, d.Payload)
	has[func(any) bool](new(sb.Error).As)
	has[func(error) bool](r.Is)
	has[error](r)
	has[string](r.Reason, d.Type, d.ID, d.Method, d.Text)
	has[sb.Code](d.Code, sb.ErrRejected, sb.ErrCancelled)
}

func _(t sb.Type[int], c sb.Config, q sb.QueryOptions, r sb.Redelivery, w sb.Comparison) {
	has[func(ctx, *sb.Entity[int], sb.DeadLetter) error](t.OnDeadLetter)
	has[func(*int) any](t.View)
	has[*sb.Redelivery](t.Redelivery)
	has[map[string]sb.Redelivery](t.MethodRedelivery)
	has[[]string](t.Cancellable, t.Coalesce, t.Roles)
	has[[]sb.Comparison](q.Where)
	has[*any](&w.Value)
	has[bool](t.SpreadZones, t.StrictState, c.PortableValues, q.Descending)
	has[int](t.MaxConcurrency, q.PageSize, r.MaxAttempts, sb.Row[int]{}.View)
	has[string](q.OrderBy, w.Field, w.Operator, sb.Row[int]{}.ID, sb.Caller{}.Type, sb.Caller{}.ID)
	has[time.Duration](c.MaxPause, r.Backoff, r.MaxBackoff)
}
