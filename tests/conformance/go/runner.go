// The conformance runner of the Go package. ../README.md describes its protocol.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"shardbus"
)

type command struct {
	N                                  int
	Do, Client, Worker, Name, Address  string
	Addresses                          []string
	Type, ID, Method, Payload          string
	Operation, Traceparent, Tracestate string
	Retry, Values                      bool
	Count, Entities                    int
	IDHex                              string `json:"id_hex"`
	ClientKey                          string `json:"client_key"`
	ServerKey                          string `json:"server_key"`
	TimeoutMs                          int    `json:"timeout_ms"`
	CancelAfterMs                      *int   `json:"cancel_after_ms"`
	InFlight                           int    `json:"in_flight"`
	Scripted                           string
	Model                              []modelSpec
	MaxPauseMs                         int `json:"max_pause_ms"`
	DeadlineMs                         int `json:"deadline_ms"`
	deployment
	reading
}

type object = map[string]any

var (
	clients, workers sync.Map // by label
	groups           sync.Map // by name, the function that cancels each
	outputLock       sync.Mutex
	output           = json.NewEncoder(os.Stdout)
)

func write(line object) {
	outputLock.Lock()
	defer outputLock.Unlock()
	must(output.Encode(line))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var c command
		must(input.Decode(&c))
		go func() {
			result := object{"n": c.N}
			if err := c.run(result); err != nil {
				describe(err, result)
			}
			write(result)
		}()
	}
}

func describe(err error, result object) {
	var undelivered *shardbus.UndeliveredError
	var code shardbus.Code
	var rejected *shardbus.Rejected
	if errors.As(err, &rejected) {
		var details any
		must(rejected.Details(&details))
		packed, err := msgpack.Marshal(details)
		must(err)
		result["reason"], result["details"] = rejected.Reason, hex.EncodeToString(packed)
	}
	var detailed *shardbus.Error
	if errors.As(err, &detailed) && detailed.Cause != "" {
		result["cause"] = detailed.Cause
	}
	result["text"] = err.Error()
	switch {
	case errors.As(err, &undelivered):
		result["error"] = "undelivered"
	case errors.Is(err, context.Canceled):
		result["error"] = "cancelled"
	case errors.As(err, &code):
		result["error"], result["code"] = code.Error(), uint16(code)
		result["may_have_happened"] = code.MayHaveHappened()
	default:
		result["error"] = "runner"
	}
}

func milliseconds(count int) time.Duration { return time.Duration(count) * time.Millisecond }

func (c *command) context() (context.Context, context.CancelFunc) {
	ctx, timeout := context.Background(), time.Minute
	if c.Traceparent != "" {
		ctx = shardbus.WithTrace(ctx, shardbus.Trace{Parent: c.Traceparent, State: c.Tracestate})
	}
	if c.DeadlineMs > 0 {
		timeout = milliseconds(c.DeadlineMs)
	} else if c.TimeoutMs > 0 {
		timeout = milliseconds(c.TimeoutMs)
	}
	return context.WithTimeout(ctx, timeout)
}

func (c *command) client() *shardbus.Client {
	client, _ := clients.Load(c.Client)
	return client.(*shardbus.Client)
}

func (c *command) worker() *shardbus.Worker {
	worker, _ := workers.Load(c.Worker)
	return worker.(*shardbus.Worker)
}

func unhex(text string) []byte {
	data, err := hex.DecodeString(text)
	must(err)
	return data
}

func (c *command) entity(suffix string) shardbus.Ref {
	id := c.ID + string(unhex(c.IDHex)) + suffix
	ref := c.client().Entity(c.Type, id).WithOperation(c.Operation)
	if c.Retry {
		return ref.WithRetry(shardbus.RetryPolicy{})
	}
	return ref
}

func (c *command) payload() (value any) {
	if c.Payload != "" {
		must(msgpack.Unmarshal(unhex(c.Payload), &value))
	}
	return value
}

func (c *command) run(result object) error {
	ctx, cancel := c.context()
	defer cancel()
	config := shardbus.Config{Addresses: c.Addresses, Name: c.Name, ClientKey: c.ClientKey,
		ServerKey: c.ServerKey, MaxPause: milliseconds(c.MaxPauseMs)}
	switch c.Do {
	case "connect":
		client, err := shardbus.Connect(ctx, config)
		if err == nil {
			clients.Store(c.Client, client)
		}
		return err
	case "host":
		types := testTypes()
		if c.Values {
			types = valueTypes()
		} else if c.Model != nil {
			types = modelTypes(c.Model)
		} else if c.Orders != "" {
			types = []shardbus.Hosted{orderType(c.Orders)}
		} else if c.Tallies != "" {
			types = tallyTypes(c.Tallies, c.Views)
		} else if c.Scripted != "" {
			types = scriptedTypes(c.Scripted, c.deployment)
		}
		worker, err := shardbus.StartWorker(ctx, config, types...)
		if err == nil {
			workers.Store(c.Worker, worker)
		}
		return err
	case "close":
		return c.client().Close(ctx)
	case "stop":
		return c.worker().Stop(ctx)
	case "lost":
		result["lost"] = c.worker().LostStates()
		return nil
	case "run":
		runUntilSignal(c.worker(), milliseconds(c.DeadlineMs))
		return nil
	case "crash_and_advance":
		return crashAndAdvance(ctx, c.client())
	case "flush":
		return c.client().Flush(ctx)
	case "ask", "enqueue":
		if c.CancelAfterMs != nil {
			time.AfterFunc(milliseconds(*c.CancelAfterMs), cancel)
		}
		return c.ask(ctx, result)
	case "begin":
		groups.Store(c.Name, c.begin())
		return nil
	case "cancel":
		end, _ := groups.Load(c.Name)
		result["results"] = end.(func() []object)()
		return nil
	case "open":
		openGate(c.Name)
		return nil
	case "read":
		return c.read(ctx, result)
	case "tell":
		return c.tell(result)
	case "load":
		return timed(result, c.load)
	case "bare":
		return timed(result, c.bare)
	}
	return fmt.Errorf("unknown command %q", c.Do)
}

func (c *command) ask(ctx context.Context, result object) error {
	var value any
	var err error
	if c.Do == "enqueue" {
		err = c.entity("").Enqueue(ctx, c.Method, c.payload())
	} else {
		value, err = shardbus.Ask[any](ctx, c.entity(""), c.Method, c.payload())
	}
	if err != nil {
		return err
	}
	packed, err := msgpack.Marshal(value)
	result["value"] = hex.EncodeToString(packed)
	return err
}

func (c *command) begin() func() []object {
	ctx, cancel := c.context()
	wait := together(c.Count, func(int) error { return c.ask(ctx, object{}) })
	return func() (results []object) {
		cancel()
		for i, err := range wait() {
			if results = append(results, object{}); err != nil {
				describe(err, results[i])
			}
		}
		return results
	}
}

func (c *command) tell(result object) (err error) {
	ref, payload, accepted := c.entity(""), c.payload(), 0
	for accepted < c.Count && err == nil {
		ctx, cancel := c.context()
		if err = ref.Tell(ctx, c.Method, payload); err == nil {
			accepted++
		}
		cancel()
	}
	result["accepted"] = accepted
	return err
}
