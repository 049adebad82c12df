package main

import (
	"context"
	"encoding/hex"
	"errors"
	"os"
	"time"

	"shardbus"
)

// deployment has the options of `host` that change the scripted types.
type deployment struct {
	Version                int
	Methods, Hooked, Roles []string
	Redelivery             map[string][3]int
	SpreadZones            bool   `json:"spread_zones"`
	MaxConcurrency         int    `json:"max_concurrency"`
	OnDeactivate           string `json:"on_deactivate"`
}

func (d deployment) apply(t *shardbus.Type[state], suffix string) {
	t.Version, t.Roles, t.SpreadZones = d.Version, d.Roles, d.SpreadZones
	t.MaxConcurrency = d.MaxConcurrency
	if d.OnDeactivate == "none" {
		t.OnDeactivate = nil
	}
	t.UpgradeState, t.UpgradeEvent = unchanged[state], unchanged[int64]
	t.MethodRedelivery = map[string]shardbus.Redelivery{}
	for method, given := range d.Redelivery {
		policy := shardbus.Redelivery{MaxAttempts: given[0], Backoff: milliseconds(given[1]),
			MaxBackoff: milliseconds(given[2])}
		if method == "" {
			t.Redelivery = &policy
		} else {
			t.MethodRedelivery[method] = policy
		}
	}
	for _, method := range d.Methods {
		shardbus.Handle(t, method, runSteps)
	}
	for _, kind := range d.Hooked {
		if suffix == "_"+kind {
			t.OnDeadLetter = onDeadLetter
		}
	}
}

func unchanged[T any](_ int, decode func(any) error) (any, error) {
	var old T
	err := decode(&old)
	return old, err
}

func onDeadLetter(_ context.Context, e entity, letter shardbus.DeadLetter) error {
	var payload any
	if err := letter.Payload(&payload); errors.Is(err, shardbus.ErrTooLarge) {
		payload = "omitted"
	} else if err != nil {
		return err
	}
	write(object{"event": "dead_letter", "name": e.ID(), "type": letter.Type,
		"id_hex": hex.EncodeToString([]byte(letter.ID)), "method": letter.Method,
		"error": letter.Code.Error(), "text": letter.Text, "payload": payload})
	return e.Emit(int64(100))
}

// watched is a context that tells when somebody begins to wait for it.
type watched struct {
	context.Context
	waiting chan struct{}
}

func (w watched) Done() <-chan struct{} {
	close(w.waiting)
	return nil
}

// runUntilSignal returns once the signals are caught.
func runUntilSignal(worker *shardbus.Worker, timeout time.Duration) {
	ctx := watched{context.Background(), make(chan struct{})}
	go func() {
		must(worker.RunUntilSignal(ctx, timeout))
		os.Exit(0)
	}()
	<-ctx.waiting
}
