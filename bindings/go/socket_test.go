package shardbus

import (
	"net"
	"testing"
	"time"

	zmq "github.com/pebbe/zmq4"
)

// That node would give work to a session that is about to be closed.
func TestARefusedAttemptDoesNotReachANodeThatStartsLater(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// Other tests use ports of 127.0.0.1, so they cannot take this one while it is closed.
	node, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 58, 1)})
	check(err)
	check(node.Close())
	context, err := zmq.NewContext()
	check(err)
	defer context.Term()
	attempt, err := dial(context, node.Addr().String(), certificate{}, "")
	check(err)
	defer attempt.close(0)
	for attempt.status() == intact {
		<-attempt.changed
	}
	node, err = net.ListenTCP("tcp", node.Addr().(*net.TCPAddr))
	check(err)
	defer node.Close()
	// By default, libzmq tries again within 200 ms.
	check(node.SetDeadline(time.Now().Add(500 * time.Millisecond)))
	if connection, err := node.Accept(); err == nil {
		check(connection.Close())
		t.Fatal("libzmq has connected again by itself")
	}
}
