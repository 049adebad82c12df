package shardbus

import (
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	zmq "github.com/pebbe/zmq4"
)

const watchedEvents = zmq.EVENT_CONNECT_RETRIED | zmq.EVENT_DISCONNECTED |
	zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_HANDSHAKE_FAILED_AUTH

var socketNumber atomic.Uint64

// socket is a DEALER for one connection attempt. It never blocks, and belongs to one goroutine.
type socket struct {
	dealer, monitor *zmq.Socket
	files           []*os.File
	// These get a signal when there may be input. Read until there is none, also after sending.
	readable, changed chan struct{}
	secured           bool // the ZeroMQ handshake has succeeded
}

// breakage says why a connection has ended.
type breakage int

const (
	intact breakage = iota
	notAccepted
	handshakeFailed
	keyRefused
	disconnected
)

func signal(channel chan struct{}) {
	select {
	case channel <- struct{}{}:
	default:
	}
}

func dial(context *zmq.Context, endpoint string, own certificate, server string) (*socket, error) {
	s := &socket{readable: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
	events := fmt.Sprint("inproc://monitor-", socketNumber.Add(1))
	steps := []func() error{
		func() (err error) { s.dealer, err = context.NewSocket(zmq.DEALER); return },
		func() (err error) { s.monitor, err = context.NewSocket(zmq.PAIR); return },
		func() error { return s.configure(own, server) },
		func() error { return s.dealer.Monitor(events, watchedEvents) },
		func() error { return s.monitor.Connect(events) },
		func() error { return s.watch(s.dealer, s.readable) },
		func() error { return s.watch(s.monitor, s.changed) },
		func() error { return s.dealer.Connect("tcp://" + endpoint) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			s.close(0)
			return nil, err
		}
	}
	return s, nil
}

func (s *socket) configure(own certificate, server string) error {
	d := s.dealer
	// Credit bounds both queues, and a full one can abort libzmq.
	results := []error{d.SetSndhwm(0), d.SetRcvhwm(0), d.SetMaxmsgsize(2 << 20), d.SetIpv6(true)}
	// A retry by libzmq would deliver the HELLO of an attempt that has already failed.
	results = append(results, d.SetReconnectIvl(7*24*time.Hour))
	if server != "" {
		results = append(results, d.SetCurveServerkey(server), d.SetCurvePublickey(own.public),
			d.SetCurveSecretkey(own.secret))
	}
	for _, err := range results {
		if err != nil {
			return err
		}
	}
	return nil
}

// watch hands libzmq's descriptor to Go's poller, so that waiting needs no thread of its own.
func (s *socket) watch(source *zmq.Socket, ready chan struct{}) error {
	descriptor, err := source.GetFd()
	if err != nil {
		return err
	}
	syscall.ForkLock.RLock()
	if descriptor, err = syscall.Dup(descriptor); err == nil {
		syscall.CloseOnExec(descriptor)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(descriptor), "zeromq")
	s.files = append(s.files, file)
	raw, err := file.SyscallConn()
	if err == nil {
		go raw.Read(func(uintptr) bool { signal(ready); return false }) // until the file is closed
	}
	return err
}

// send can fail only on a dead connection, which `status` reports.
func (s *socket) send(frame []byte) { _, _ = s.dealer.SendBytes(frame, zmq.DONTWAIT) }

func (s *socket) receive() ([]byte, bool) {
	frame, err := s.dealer.RecvBytes(zmq.DONTWAIT)
	return frame, err == nil
}

func (s *socket) status() breakage {
	for {
		event, _, _, err := s.monitor.RecvEvent(zmq.DONTWAIT)
		switch {
		case err != nil:
			return intact
		case event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
			s.secured = true
		case event == zmq.EVENT_CONNECT_RETRIED:
			return notAccepted
		case event == zmq.EVENT_HANDSHAKE_FAILED_AUTH:
			return keyRefused
		case s.secured:
			return disconnected
		default:
			return handshakeFailed
		}
	}
}

func (s *socket) close(linger time.Duration) {
	for _, file := range s.files {
		_ = file.Close()
	}
	if s.dealer != nil {
		_ = s.dealer.Monitor("", 0) // a monitor that nobody reads would block libzmq's thread
		_ = s.dealer.SetLinger(linger)
		_ = s.dealer.Close()
	}
	if s.monitor != nil {
		_ = s.monitor.Close()
	}
}
