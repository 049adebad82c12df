package main

import (
	"strconv"
	"sync/atomic"
	"time"

	zmq "github.com/pebbe/zmq4"
	"github.com/vmihailenco/msgpack/v5"

	"shardbus"
)

func timed(result object, run func() error) error {
	began := time.Now()
	err := run()
	result["seconds"] = time.Since(began).Seconds()
	return err
}

func (c *command) load() error {
	var taken atomic.Int64
	payload, results := c.payload(), make(chan error, c.InFlight)
	for i := 0; i < c.InFlight; i++ {
		go func() {
			var err error
			for n := int(taken.Add(1)); n <= c.Count && err == nil; n = int(taken.Add(1)) {
				ctx, cancel := c.context()
				ref := c.entity(strconv.Itoa((n - 1) % c.Entities))
				_, err = shardbus.Ask[any](ctx, ref, c.Method, payload)
				cancel()
			}
			results <- err
		}()
	}
	for i := 0; i < c.InFlight; i++ {
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}

func (c *command) bare() error {
	socket, err := zmq.NewSocket(zmq.DEALER)
	must(err)
	defer socket.Close()
	must(socket.Connect(c.Address))
	value := c.payload()
	for sent, received := 0, 0; received < c.Count; received++ {
		for ; sent < c.Count && sent-received < c.InFlight; sent++ {
			payload, err := msgpack.Marshal(value)
			must(err)
			frame, err := msgpack.Marshal([]any{2, 1, sent, "echo", []byte("e"), "echo", nil, nil,
				5000, 0, nil, payload})
			must(err)
			_, err = socket.SendBytes(frame, 0)
			must(err)
		}
		frame, err := socket.RecvBytes(0)
		must(err)
		var envelope []any
		var reply any
		must(msgpack.Unmarshal(frame, &envelope))
		must(msgpack.Unmarshal(envelope[11].([]byte), &reply))
	}
	return nil
}
