package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"shardbus"
)

// script is the body of a handler.
type script[S any] func(ctx context.Context, e *shardbus.Entity[S]) error

// harness hosts one type whose methods "write" and "read" run the test's own functions.
type harness[S any] struct {
	*testing.T
	worker *shardbus.Worker
	name   string
	id     string

	mu      sync.Mutex
	scripts []script[S]
	log     []string
}

var harnesses int

func newHarness[S any](t *testing.T, n node, hosted *shardbus.Type[S]) *harness[S] {
	t.Helper()
	s, err := tryHarness(t, n, hosted)
	check(t, err)
	return s
}

func tryHarness[S any](t *testing.T, n node, hosted *shardbus.Type[S]) (s *harness[S], err error) {
	harnesses++
	s = &harness[S]{T: t, name: fmt.Sprint("t", harnesses), id: "a"}
	if hosted.Name, hosted.Shards = s.name, 1; hosted.Persistence == shardbus.PersistNone {
		hosted.Persistence = shardbus.PersistState
	}
	run := func(ctx context.Context, e *shardbus.Entity[S], number int) (any, error) {
		s.mu.Lock()
		body := s.scripts[number]
		s.mu.Unlock()
		return nil, body(ctx, e)
	}
	shardbus.Handle(hosted, "write", run)
	shardbus.HandleRead(hosted, "read", run)
	s.worker, err = shardbus.StartWorker(patience(t), shardbus.Config{Addresses: []string{n.address},
		Logf: func(format string, args ...any) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.log = append(s.log, fmt.Sprintf(format, args...))
		}}, hosted)
	if err == nil {
		t.Cleanup(func() { _ = s.worker.Stop(patience(t)) })
	}
	return s, err
}

func (s *harness[S]) call(method string, body script[S]) error {
	s.mu.Lock()
	number := len(s.scripts)
	s.scripts = append(s.scripts, body)
	s.mu.Unlock()
	_, err := shardbus.Ask[any](patience(s.T), s.worker.Entity(s.name, s.id), method, number)
	return err
}

func (s *harness[S]) with(method string, use func(*S)) error {
	return s.call(method, func(_ context.Context, e *shardbus.Entity[S]) error {
		use(e.State())
		return nil
	})
}

func (s *harness[S]) write(change func(*S)) {
	s.Helper()
	check(s.T, s.with("write", change))
}

func (s *harness[S]) read() (state S) {
	s.Helper()
	check(s.T, s.with("read", func(live *S) { state = *live }))
	return state
}

func (s *harness[S]) emit(event any) {
	s.Helper()
	check(s.T, s.call("write", func(_ context.Context, e *shardbus.Entity[S]) error {
		return e.Emit(event)
	}))
}

// recovered returns what is stored, since a passivation without a hook saves nothing.
func (s *harness[S]) recovered() S {
	s.Helper()
	_, err := shardbus.Ask[any](patience(s.T), s.worker.Entity(s.name, s.id), "$passivate", nil)
	check(s.T, err)
	return s.read()
}

func mentions(text any, parts ...string) bool {
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(text), part) {
			return false
		}
	}
	return true
}

func (s *harness[S]) logged(want int, parts ...string) {
	s.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	count := 0
	for _, line := range s.log {
		if mentions(line, parts...) {
			count++
		}
	}
	if count != want {
		s.Errorf("%d lines have %q instead of %d: %q", count, parts, want, s.log)
	}
}

func same[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func failsWith(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil || !mentions(err, parts...) {
		t.Errorf("got %v, want an error with %q", err, parts)
	}
}
