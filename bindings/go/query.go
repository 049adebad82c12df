package shardbus

import (
	"context"
	"reflect"

	"github.com/vmihailenco/msgpack/v5"
)

// Comparison is a condition on one field of a view.
type Comparison struct {
	Field    string // "a.b" is a nested field
	Operator string // one of = != < <= > >= in contains starts_with
	Value    any    // a scalar, such as a number, string or time; for "in", a slice of them
}

// QueryOptions selects and sorts views. The zero value gives all of them.
type QueryOptions struct {
	Where      []Comparison // all must hold
	OrderBy    string       // a field
	Descending bool
	PageSize   int // the most rows that are fetched at once, up to 1000; 0: the node's choice
	Limit      int // the most rows in all; 0: no limit
}

// Row is the view of one entity.
type Row[V any] struct {
	ID   string
	View V
}

// Query yields the views of a type that has a View, each decoded as a V. It fetches a page when the
// last one is used up. If ctx has no deadline, Config.Timeout applies to each page.
func Query[V any](ctx context.Context, c *Client, typeName string,
	options QueryOptions) *Iterator[Row[V]] {
	where := [][]any{}
	for _, each := range options.Where {
		where = append(where, []any{each.Field, each.Operator, each.Value})
	}
	request := map[string]any{"type": typeName, "where": where, "descending": options.Descending}
	if options.OrderBy != "" {
		request["order_by"] = options.OrderBy
	}
	if options.PageSize != 0 {
		request["limit"] = options.PageSize
	}
	pages := &pager[Row[msgpack.RawMessage]]{peer: c.peer, method: "query", request: request,
		limit: options.Limit}
	return iterate(ctx, func(ctx context.Context, row *Row[V]) (bool, *Error) {
		var raw Row[msgpack.RawMessage]
		if found, err := pages.next(ctx, &raw); !found {
			return false, err
		}
		row.ID = raw.ID
		if err := decode(raw.View, &row.View); err != nil {
			return false, fail(ErrDecodeFailed, "the view of %s %q is not a %v: %v",
				typeName, raw.ID, reflect.TypeFor[V](), err).because(err)
		}
		return true, nil
	})
}

// StoredIDs yields the ids of a durable type's stored entities, active or not. It pages like Query.
func (c *Client) StoredIDs(ctx context.Context, typeName string) *Iterator[string] {
	request := map[string]any{"type": typeName}
	pages := &pager[string]{peer: c.peer, method: "stored_ids", request: request}
	return iterate[string](ctx, pages.next)
}

// pager holds one page of a listing of the node.
type pager[T any] struct {
	peer    *peer
	method  string
	request map[string]any
	items   []T
	last    bool
	limit   int // of the items that are still to be fetched; 0: none
}

type page[T any] struct {
	Rows []T    `msgpack:"rows"`
	IDs  []T    `msgpack:"ids"`
	Next []byte `msgpack:"next"`
}

func (p *pager[T]) next(ctx context.Context, item *T) (bool, *Error) {
	for len(p.items) == 0 { // any page may be empty
		if p.last {
			return false, nil
		}
		if err := p.fetch(ctx); err != nil {
			return false, err
		}
	}
	*item, p.items = p.items[0], p.items[1:]
	return true, nil
}

func (p *pager[T]) fetch(ctx context.Context) *Error {
	const largestPage = 1000
	if size, given := p.request["limit"].(int); p.limit != 0 && p.limit < largestPage &&
		(!given || p.limit < size) {
		p.request["limit"] = p.limit
	}
	m, err := newMessage("$node", "", p.method, p.request, true) // portable, as views are
	if err != nil {
		return err
	}
	ctx, cancel := p.peer.withDeadline(ctx)
	defer cancel()
	reply, err := p.peer.read(ctx, *m)
	var fetched page[T]
	if err == nil {
		err = decodeReply(reply, &fetched, m.typeName, m.method)
	} else if err.Code == ErrNoSuchMethod {
		err = fail(ErrVersionMismatch, "the node has no queries; upgrade it to 0.3.0")
	}
	p.items, p.last = append(fetched.Rows, fetched.IDs...), fetched.Next == nil
	p.request["after"] = fetched.Next
	if p.limit != 0 {
		p.limit -= len(p.items)
		p.last = p.last || p.limit <= 0
	}
	return err
}
