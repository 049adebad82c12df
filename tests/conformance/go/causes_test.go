package main

import (
	"strings"
	"testing"

	"shardbus"
)

func TestCausesAreShortTexts(t *testing.T) {
	n, ref := scriptedClient(t)
	causeOf := func(sent ...any) string {
		result := askLater(t, ref)
		n.send(append([]any{kindError, 0, n.next(kindAsk)[2], uint16(shardbus.ErrExpired), ""},
			sent...))
		err := <-result
		same(t, err.Code, shardbus.ErrExpired)
		return err.Cause
	}
	longest := strings.Repeat("a", 64)
	same(t, causeOf(), "")
	same(t, causeOf(nil, "no_worker"), "no_worker")
	same(t, causeOf(5, longest, "a later element"), longest)
	for _, other := range []any{nil, 7, []byte("bin"), longest + "a", "\xff", object{}} {
		same(t, causeOf(nil, other), "")
	}
}

func TestCausesOfAWatchsEndAreNotReadFromText(t *testing.T) {
	n, ref := scriptedClient(t)
	watch := shardbus.Watch[int](patience(t), ref, "get", nil)
	result := later(func() error { watch.Next(); return watch.Err() })
	n.send([]any{kindError, 0, n.next(kindAsk)[2], uint16(shardbus.ErrNoSuchType), "my$watch"})
	hasCode(t, <-result, shardbus.ErrNoSuchType)
}
