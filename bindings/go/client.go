// Package shardbus calls and hosts the entities of a shardbus cluster.
//
// Connect returns a Client, and StartWorker a Worker that runs types from Define. Both are safe for
// concurrent use and reconnect by themselves. Payloads, states and events are MessagePack; struct
// fields are named by their `msgpack` tag, else by their `json` tag, else as in Go.
package shardbus

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log"
	"runtime"
	"time"

	zmq "github.com/pebbe/zmq4"
)

// Config configures a Client or Worker. Only Addresses is required.
type Config struct {
	// Addresses of nodes, each "HOST:PORT" or "tcp://HOST:PORT". One node is used at a time.
	Addresses []string
	// Cluster, if set, must equal the name of the node's cluster.
	Cluster string
	// Name labels this process in the node's log.
	Name string
	// ClientKey is the path of a secret certificate (NAME.key_secret). It enables CURVE.
	ClientKey string
	// ServerKey is the path of the node's public certificate, or of a folder of *.key files.
	// It is read again after a failed handshake.
	ServerKey string
	// Timeout applies to a context without a deadline. The default is 5 s.
	Timeout time.Duration
	// Logf gets lost sessions, failed handlers and warnings about types. It must not block or call
	// this package. The default is log.Printf.
	Logf func(format string, args ...any)
	// PortableValues sends and stores sets, decimals, UUIDs and types with MarshalText as the other
	// languages do, which Go programs built with 0.2.0 may not read. The tag option "portable" does
	// so for one field, and Define for one type. Both forms are always accepted.
	PortableValues bool
	// MaxPause is how long a worker's process may stand still before the node ends its session, up
	// to a day. A worker that hangs keeps its entities for as long. The default is four of the
	// node's ping intervals.
	MaxPause time.Duration
}

// Client calls entities. Close it to release its connection and goroutines.
type Client struct{ peer *peer }

// Connect waits for the handshake with one of the nodes. It fails early if all of them refuse
// permanently, for example with ErrNotAuthorised. ctx has no effect after it returns.
func Connect(ctx context.Context, config Config) (*Client, error) {
	p, err := start(ctx, config, nil)
	if err != nil {
		return nil, err
	}
	return &Client{p}, nil
}

// Entity returns a reference, without any network traffic. The id is up to 256 arbitrary bytes.
func (c *Client) Entity(typeName, id string) Ref {
	return Ref{peer: c.peer, typeName: typeName, id: id}
}

// Flush waits until a node has accepted all earlier tells. It returns an *UndeliveredError for
// those that were refused or lost since the last Flush, or are unconfirmed when ctx ends.
func (c *Client) Flush(ctx context.Context) error { return c.peer.flush(ctx) }

// Close flushes and disconnects, even if it returns the error of Flush. Open asks fail.
func (c *Client) Close(ctx context.Context) error { return c.peer.close(c.peer.flush(ctx)) }

func (c Config) logger() func(format string, args ...any) {
	if c.Logf == nil {
		return log.Printf
	}
	return c.Logf
}

func start(ctx context.Context, config Config, hosted catalog) (*peer, *Error) {
	if config.Timeout <= 0 {
		config.Timeout = 5 * time.Second
	}
	config.Logf = config.logger()
	p := &peer{config: config, hosted: hosted, asks: map[uint64]*message{},
		slots: runtime.GOMAXPROCS(0), mismatches: make(chan *Error, 1)}
	d, err := newDriver(p)
	if err != nil {
		return nil, err
	}
	first := 0
	if hosted != nil { // workers with the same list spread over the nodes
		first = int(random() % uint64(len(d.addresses)))
	}
	running, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	p.stop = func() { cancel(); <-done }
	go func() { defer close(done); d.run(running, first) }()
	if err := p.awaitSession(ctx); err != nil {
		p.stop()
		return nil, err
	}
	return p, nil
}

func newDriver(p *peer) (d *driver, err *Error) {
	config := p.config
	if err = checkText("Name", config.Name, 0, maxName); err != nil {
		return nil, err
	}
	if err = checkText("Cluster", config.Cluster, 0, maxName); err != nil {
		return nil, err
	}
	hello := map[string]any{"version": []int{1, 0}, "role": "client", "cluster": config.Cluster,
		"name": config.Name, "sender": 1 + random()%maxInteger, "max_batch": frameBatch,
		"features": []string{"lifecycle", "calls", "close", "enqueue"}}
	d = &driver{peer: p}
	if d.addresses, err = parseAddresses(config.Addresses); err != nil {
		return nil, err
	}
	hello["addresses"] = len(d.addresses)
	p.hosted.announce(hello, config, len(d.addresses), p.slots)
	hello["stopping"] = true // first, because the longest one has to fit
	if d.hellos.stopping, err = p.hosted.packHello(hello); err != nil {
		return nil, err
	}
	delete(hello, "stopping")
	d.hellos.usual = control(kindHello, hello)
	hello["types"], hello["behaviours"] = []any{}, map[string]any{}
	d.hellos.typeless = control(kindHello, hello)
	if d.keys, err = loadKeyring(config.ClientKey, config.ServerKey); err != nil {
		return nil, err
	}
	var cause error
	if d.zmq, cause = zmq.NewContext(); cause != nil {
		return nil, fail(ErrExhausted, "cannot start ZeroMQ: %v", cause).because(cause)
	}
	return d, nil
}

func (p *peer) awaitSession(ctx context.Context) *Error {
	ctx, cancel := p.withDeadline(ctx)
	defer cancel()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.await(ctx, func() bool { return p.session != nil || p.refused })
	if p.session != nil {
		return nil
	}
	p.closed = true
	problem := p.problem
	if problem == nil {
		problem = p.rejection
	}
	if problem == nil || errors.Is(ctx.Err(), context.Canceled) {
		return fail(ErrUnreachable, "no handshake with %v", p.config.Addresses).because(ctx.Err())
	}
	return fail(problem.Code, "%s", problem.Text).because(ctx.Err())
}

func random() uint64 {
	var data [8]byte
	rand.Read(data[:]) // never fails
	return binary.LittleEndian.Uint64(data[:])
}
