package main

// This file has the types and actions of "Reads" in ../README.md.

import (
	"context"
	"encoding/hex"
	"sync"
	"time"

	"shardbus"
)

type reading struct {
	Action, Tallies   string
	Orders            string
	Views, Descending bool
	Where             [][3]any
	OrderBy           string `json:"order_by"`
	PageSize          int    `json:"page_size"`
	Limit             int
}

type summary struct {
	Total int64     `msgpack:"total"`
	At    time.Time `msgpack:"at"`
}

func summarise(total int64) *summary { return &summary{total, time.Unix(total, 0)} }

func (s summary) item() any { return []int64{s.Total, s.At.Unix()} }

type tallyState struct{ Total int64 }

// View has no effect until the type names it.
func (s *tallyState) View() any {
	switch s.Total {
	case 0:
		return object(nil)
	case 13:
		panic("unlucky")
	}
	return summarise(s.Total)
}

func tallyType(name string, persistence shardbus.Persistence, views bool) shardbus.Hosted {
	type self = *shardbus.Entity[tallyState]
	t := &shardbus.Type[tallyState]{Name: name, Shards: 4, Persistence: persistence}
	if views {
		t.View = (*tallyState).View
	}
	shardbus.Apply(t, func(state *tallyState, amount int64) { state.Total += amount })
	shardbus.Handle(t, "add", func(_ context.Context, e self, amount int64) (any, error) {
		if persistence == shardbus.PersistEvents {
			return nil, e.Emit(amount)
		}
		e.State().Total += amount
		return nil, nil
	})
	shardbus.Handle(t, "erase", func(_ context.Context, e self, _ any) (any, error) {
		return nil, e.Erase()
	})
	shardbus.HandleRead(t, "view", func(_ context.Context, e self, more int64) (*summary, error) {
		return summarise(e.State().Total + more), nil
	})
	return t
}

func tallyTypes(prefix string, views bool) []shardbus.Hosted {
	return []shardbus.Hosted{tallyType(prefix+"_state", shardbus.PersistState, views),
		tallyType(prefix+"_events", shardbus.PersistEvents, views)}
}

func orderType(name string) shardbus.Hosted {
	type details struct {
		Owner string   `msgpack:"owner"`
		Total int64    `msgpack:"total"`
		Tags  []string `msgpack:"tags"`
	}
	type listing struct {
		Owner string    `msgpack:"owner"`
		Total int64     `msgpack:"total"`
		Tags  []string  `msgpack:"tags"`
		At    time.Time `msgpack:"at"`
	}
	type self = *shardbus.Entity[details]
	t := shardbus.Define[details](name)
	t.Shards, t.Indexes = 4, [][]string{{"owner", "at"}}
	shardbus.View(t, func(state *details) listing {
		return listing{state.Owner, state.Total, state.Tags, time.Unix(state.Total, 0)}
	})
	shardbus.Handle(t, "put", func(_ context.Context, e self, given details) (any, error) {
		*e.State() = given
		return nil, nil
	})
	return t
}

type watchGroup struct {
	abort   func()
	watches []*shardbus.Iterator[summary]
}

var watchGroups sync.Map // by name

func (c *command) read(ctx context.Context, result object) (err error) {
	found, _ := watchGroups.Load(c.Name)
	switch group, _ := found.(watchGroup); c.Action {
	case "watch":
		ctx, group.abort = context.WithCancel(context.Background())
		ref := c.entity("").WithOperation("unused").WithRetry(shardbus.RetryPolicy{})
		for len(group.watches) < c.Count {
			group.watches = append(group.watches, shardbus.Watch[summary](ctx, ref, c.Method, 100))
		}
		watchGroups.Store(c.Name, group)
	case "next":
		result["items"], err = group.next()
	case "close":
		for _, watch := range group.watches {
			watch.Close()
		}
	case "abort":
		group.abort()
	case "query":
		result["items"], err = c.query(ctx)
	case "ids":
		items, ids := []string{}, c.client().StoredIDs(ctx, c.Type)
		for ids.Next() {
			items = append(items, hex.EncodeToString([]byte(ids.Value())))
		}
		result["items"], err = items, ids.Err()
	}
	return err
}

func (g watchGroup) next() ([]any, error) {
	items := make([]any, len(g.watches))
	wait := together(len(items), func(i int) error {
		if g.watches[i].Next() {
			items[i] = g.watches[i].Value().item()
		}
		return g.watches[i].Err()
	})
	for _, err := range wait() {
		if err != nil {
			return nil, err
		}
	}
	return items, nil
}

func (c *command) query(ctx context.Context) ([]any, error) {
	options := shardbus.QueryOptions{OrderBy: c.OrderBy, Descending: c.Descending,
		PageSize: c.PageSize, Limit: c.Limit}
	for _, each := range c.Where {
		if each[0] == "at" {
			each[2] = time.Unix(int64(each[2].(float64)), 0)
		}
		options.Where = append(options.Where,
			shardbus.Comparison{Field: each[0].(string), Operator: each[1].(string), Value: each[2]})
	}
	items, rows := []any{}, shardbus.Query[summary](ctx, c.client(), c.Type, options)
	defer rows.Close()
	for len(items) < c.Count && rows.Next() {
		items = append(items, []any{rows.Value().ID, rows.Value().View.item()})
	}
	return items, rows.Err()
}
