package main

import (
	"context"
	"testing"
	"time"

	"shardbus"
)

type (
	roomEvent interface{}
	roomSaid  struct{ Number int }
	roomLeft  struct{ Number, Days int }
	roomState struct{ Count int }
)

type room struct {
	*harness[roomState]
	ref shardbus.Ref
}

func roomOfThree(t *testing.T, changes ...func(*shardbus.Type[roomState])) room {
	check(t, shardbus.Variant(map[string]roomEvent{"Said": roomSaid{}, "Left": roomLeft{}}))
	hosted := &shardbus.Type[roomState]{Persistence: shardbus.PersistEvents}
	shardbus.Apply(hosted, func(state *roomState, _ roomEvent) { state.Count++ })
	for _, change := range changes {
		change(hosted)
	}
	n := startNode(t, storeFlag(t))
	s := newHarness(t, n, hosted)
	r := room{s, connect(t, n.address).Entity(s.name, s.id)}
	r.say(3)
	return r
}

func (r room) say(count int) {
	check(r.T, r.call("write", func(_ context.Context, e *shardbus.Entity[roomState]) (err error) {
		for i := 0; i < count && err == nil; i++ {
			err = e.Emit(roomSaid{e.State().Count + 1})
		}
		return err
	}))
}

func (r room) follow(after shardbus.EventPosition) *shardbus.Follower[roomSaid] {
	follower := shardbus.Follow[roomSaid](r.ref, after)
	r.Cleanup(follower.Close)
	return follower
}

func (r room) next(from *shardbus.Follower[roomSaid]) shardbus.CommittedEvent[roomSaid] {
	r.Helper()
	item, err := from.Next(patience(r.T))
	check(r.T, err)
	return item
}

func errorOnly[T any](_ T, err error) error { return err }

func TestFollowKeepsTheOrderAndResumes(t *testing.T) {
	r := roomOfThree(t)
	r.say(600)
	r.say(600)
	for want, all := 1, r.follow(""); want <= 1203; want++ {
		item := r.next(all)
		same(t, [3]int{int(item.Revision), item.Event.Number, item.Version}, [3]int{want, want, 1})
	}
	first := r.next(r.follow(shardbus.AtOldest))
	same(t, time.Since(first.Time).Abs() < time.Hour, true)
	same(t, r.next(r.follow(first.Cursor)).Revision, 2)
	page, err := shardbus.History[roomSaid](patience(t), r.ref,
		shardbus.HistoryOptions{Before: shardbus.AtNow, Limit: 2})
	check(t, err)
	same(t, [3]int{len(page), page[0].Event.Number, page[1].Event.Number}, [3]int{2, 1203, 1202})
	ctx, live, found := patience(t), r.follow(shardbus.AtNow), make(chan uint64, 1)
	go func() { item, _ := live.Next(ctx); found <- item.Revision }()
	for len(found) == 0 {
		r.say(1)
	}
	same(t, <-found > 1203, true)
}

func TestFollowOutlastsATimeoutButNotCloseOrALostPosition(t *testing.T) {
	r, ctx := roomOfThree(t), patience(t)
	follower, idle := r.follow(shardbus.AtRevision(3)), r.follow(shardbus.AtNow)
	short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	hasCode(t, errorOnly(follower.Next(short)), shardbus.ErrTimeout)
	r.say(3)
	waiting := later(func() error { return errorOnly(idle.Next(ctx)) })
	same(t, r.next(follower).Revision, 4)
	follower.Close()
	idle.Close()
	hasCode(t, errorOnly(follower.Next(ctx)), shardbus.ErrCancelled)
	hasCode(t, <-waiting, shardbus.ErrCancelled)
	check(t, r.call("write", func(_ context.Context, e *shardbus.Entity[roomState]) error {
		return e.Erase()
	}))
	for after, code := range map[shardbus.EventPosition]shardbus.Code{
		"1": shardbus.ErrHistoryExpired, "99": shardbus.ErrHistoryChanged,
		"soon": shardbus.ErrInvalidArgument} {
		lost := r.follow(after)
		hasCode(t, errorOnly(lost.Next(ctx)), code)
		hasCode(t, errorOnly(lost.Next(ctx)), code)
	}
	for _, ref := range []shardbus.Ref{r.ref, {}} {
		hasCode(t, errorOnly(shardbus.History[any](ctx, ref, shardbus.HistoryOptions{Limit: -1})),
			shardbus.ErrInvalidArgument)
	}
}

func TestKeepEventsTrimsTheHistoryAtASnapshot(t *testing.T) {
	for keep, want := range map[int]int{0: 11, 2: 3, -1: 1} {
		r := roomOfThree(t, func(hosted *shardbus.Type[roomState]) {
			hosted.SnapshotEvery, hosted.KeepEvents, hosted.LeasedReads = 10, keep, keep == 2
		})
		r.say(7)
		r.say(1)
		page, err := shardbus.History[roomSaid](patience(t), r.ref,
			shardbus.HistoryOptions{After: shardbus.AtOldest})
		check(t, err)
		same(t, len(page), want)
	}
}

func TestFollowTellsKindsApartAndPassesAMisfit(t *testing.T) {
	r, ctx := roomOfThree(t), patience(t)
	r.emit(roomLeft{4, 1})
	r.say(1)
	page, err := shardbus.History[roomEvent](ctx, r.ref, shardbus.HistoryOptions{After: "3"})
	check(t, err)
	same(t, page[0].Event == roomLeft{4, 1} && page[1].Event == roomSaid{5}, true)
	plain, err := shardbus.History[any](ctx, r.ref, shardbus.HistoryOptions{})
	check(t, err)
	same(t, mentions(plain[0].Event, "$type:Said"), true)
	type Left struct{ Number int } // of an earlier release, and in no Variant
	follower := shardbus.Follow[Left](r.ref, "2")
	defer follower.Close()
	failsWith(t, errorOnly(follower.Next(ctx)), "decode_failed", "event 3", "read it as a type")
	item, err := follower.Next(ctx)
	check(t, err)
	same(t, item.Event, Left{4})
}

func TestFollowRecognisesAnOldNode(t *testing.T) {
	n, ref := scriptedClient(t)
	follower := shardbus.Follow[any](ref, "")
	result := later(func() error { return errorOnly(follower.Next(patience(t))) })
	n.refuse(shardbus.ErrInvalidArgument, nil)
	hasCode(t, <-result, shardbus.ErrVersionMismatch)
}
