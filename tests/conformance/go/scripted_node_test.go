package main

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	zmq "github.com/pebbe/zmq4"
	"github.com/vmihailenco/msgpack/v5"
)

// Kinds of envelopes.
const (
	kindTell      = 1
	kindAsk       = 2
	kindReply     = 3
	kindError     = 4
	kindHello     = 10
	kindWelcome   = 11
	kindReject    = 12
	kindNoSession = 13
	kindGoodbye   = 14
	kindPing      = 15
	kindPong      = 16
	kindCredit    = 17
	kindWithdraw  = 22
	kindDrain     = 23
	kindFin       = 24
	kindFinAck    = 25
	kindDone      = 26
	kindOffer     = 73
	kindInvoke    = 74
	kindActivate  = 75
	kindCompleted = 78
	kindAbort     = 82
)

// scriptedNode lets a test play the node of one client or worker, envelope by envelope.
type scriptedNode struct {
	*testing.T
	socket  *zmq.Socket
	address string
	peer    []byte
	hello   object
	unread  [][]any

	calls             []string // the methods of tells and asks
	reports, releases [][]any
	answers           map[int]string // by correlation
}

func number(value any) (n int) {
	_, err := fmt.Sscan(fmt.Sprint(value), &n)
	must(err)
	return n
}

func packed(values ...any) []byte {
	var out bytes.Buffer
	must(msgpack.NewEncoder(&out).EncodeMulti(values...))
	return out.Bytes()
}

func listen(t *testing.T) *scriptedNode { return listenWithKey(t, "") }

func listenWithKey(t *testing.T, secret string) *scriptedNode {
	socket, err := zmq.NewSocket(zmq.ROUTER)
	check(t, err)
	t.Cleanup(func() { _, _ = socket.SetLinger(0), socket.Close() })
	check(t, socket.SetRcvtimeo(time.Minute))
	if secret != "" {
		check(t, socket.SetCurveServer(1))
		check(t, socket.SetCurveSecretkey(secret))
	}
	check(t, socket.Bind("tcp://127.0.0.1:*"))
	address, err := socket.GetLastEndpoint()
	check(t, err)
	return &scriptedNode{T: t, socket: socket, address: address, answers: map[int]string{}}
}

const ampleCredit = 1 << 20

func (n *scriptedNode) welcome(credit int, features ...string) {
	n.send([]any{kindWelcome, 0, nil, object{"session": 1, "node": []any{"n", 0, 0, 0, 0, 0},
		"credit":   []int{credit, 1 << 30},
		"features": append(features, "lifecycle", "durable", "calls", "workers")}})
}

// playNode welcomes the peer that `connect` starts.
func playNode(t *testing.T, connect func(address string), features ...string) *scriptedNode {
	n, welcomed := listen(t), make(chan bool)
	go func() {
		defer close(welcomed)
		n.hello = n.next(kindHello)[3].(object)
		n.welcome(ampleCredit, features...)
	}()
	connect(n.address)
	<-welcomed
	t.Cleanup(func() { n.send([]any{kindGoodbye, 0, nil}) })
	return n
}

// send makes one frame.
func (n *scriptedNode) send(envelopes ...any) {
	_, err := n.socket.SendMessage(n.peer, packed(envelopes...))
	must(err)
}

// next records what arrives, up to an envelope of that kind.
func (n *scriptedNode) next(kind int) []any {
	for {
		if len(n.unread) == 0 {
			parts, err := n.socket.RecvMessageBytes(0)
			must(err)
			n.peer = parts[0]
			for frame := bytes.NewReader(parts[1]); frame.Len() > 0; {
				envelope, err := msgpack.NewDecoder(frame).DecodeSlice()
				must(err)
				n.unread = append(n.unread, envelope)
			}
		}
		envelope := n.unread[0]
		n.unread = n.unread[1:]
		if n.record(envelope); number(envelope[0]) == kind {
			return envelope
		}
	}
}

func (n *scriptedNode) record(envelope []any) {
	switch number(envelope[0]) {
	case kindTell, kindAsk:
		n.calls = append(n.calls, envelope[5].(string))
	case kindReply:
		var value any
		must(msgpack.Unmarshal(envelope[3].([]byte), &value))
		n.answers[number(envelope[2])] = fmt.Sprint(value)
	case kindError:
		n.answers[number(envelope[2])] = fmt.Sprint("error", envelope[3])
	case kindCompleted:
		for i, list := range []*[][]any{&n.reports, &n.releases}[:len(envelope)-3] {
			for _, entry := range envelope[3+i].([]any) {
				*list = append(*list, entry.([]any))
			}
		}
	}
}

// sync returns once the peer has read all that was sent.
func (n *scriptedNode) sync() {
	n.send([]any{kindPing, 0, nil})
	n.next(kindPong)
}

func (n *scriptedNode) awaitRelease(turn int) (microseconds int) {
	for ; ; n.next(kindCompleted) {
		for _, entry := range n.releases {
			if number(entry[0]) == turn {
				return number(entry[1])
			}
		}
	}
}

// outcomes waits for that many reports in all, and gives each as "turn:outcome:answer".
func (n *scriptedNode) outcomes(count int) string {
	for len(n.reports) < count {
		n.next(kindCompleted)
	}
	var all []string
	for _, r := range n.reports {
		all = append(all, fmt.Sprintf("%v:%v:%s", r[0], r[1], n.answers[number(r[0])]))
	}
	return fmt.Sprint(all)
}
