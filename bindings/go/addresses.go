package shardbus

import (
	"context"
	"io"
	"net"
	"sort"
	"strconv"
	"strings"
	"time"
)

const lookupPatience = 250 * time.Millisecond

// address is one configured node address. Names are resolved here, because libzmq would block its
// only thread and try only the first record.
type address struct {
	host, port string
	last       lookup
	pending    chan lookup
}

type lookup struct {
	endpoints []string
	err       error
}

func parseAddresses(texts []string) ([]*address, *Error) {
	var addresses []*address
	for _, text := range strings.Split(strings.Join(texts, ","), ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		rest := text
		if scheme, after, _ := strings.Cut(text, "://"); strings.EqualFold(scheme, "tcp") {
			rest = after
		}
		host, port, err := net.SplitHostPort(rest)
		number, badPort := strconv.ParseUint(port, 10, 16)
		if err != nil || badPort != nil || number == 0 || host == "" ||
			strings.ContainsAny(host, "/;* ") {
			return nil, fail(ErrBadAddress, "%q is not an address; write tcp://HOST:PORT", text)
		}
		addresses = append(addresses, &address{host: host, port: port})
	}
	if len(addresses) == 0 {
		return nil, fail(ErrBadAddress, "no address is given; write tcp://HOST:PORT")
	}
	return addresses, nil
}

// resolve returns the previous records while the resolver is slow or failing.
func (a *address) resolve(ctx context.Context) lookup {
	if a.pending == nil {
		a.pending = make(chan lookup, 1)
		go func(result chan<- lookup) { result <- lookUp(ctx, a.host, a.port) }(a.pending)
	}
	select {
	case found := <-a.pending:
		a.pending, a.last.err = nil, found.err
		if found.err == nil {
			a.last = found
		}
	case <-time.After(lookupPatience):
		a.last.err = &net.DNSError{Name: a.host, Err: "no answer yet"}
	}
	return a.last
}

func lookUp(ctx context.Context, host, port string) (found lookup) {
	records, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	sort.SliceStable(records, func(i, j int) bool { // nodes listen on IPv4 by default
		return records[i].IP.To4() != nil && records[j].IP.To4() == nil
	})
	for _, record := range records {
		found.endpoints = append(found.endpoints, net.JoinHostPort(record.String(), port))
	}
	found.err = err
	return found
}

// preferAnswering probes all candidates at once, and swaps the first that answers, or else the last
// to fail, to the front. A probe opens no session, so a worker still attaches to only one node.
func preferAnswering[T any](ctx context.Context, candidates []T,
	answers func(context.Context, T) bool) {
	if len(candidates) < 2 {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered, failed := make(chan int, len(candidates)), make(chan int, len(candidates))
	pending := map[int]bool{}
	for i, candidate := range candidates {
		pending[i] = true
		go func(i int, candidate T) {
			if answers(ctx, candidate) {
				answered <- i
			} else {
				failed <- i
			}
		}(i, candidate)
	}
	for len(pending) > 1 {
		select {
		case i := <-answered:
			pending = map[int]bool{i: true}
		case i := <-failed:
			delete(pending, i)
		}
	}
	for i := range pending {
		candidates[0], candidates[i] = candidates[i], candidates[0]
	}
}

func endpointAnswers(ctx context.Context, endpoint string) bool {
	return mechanismOf(ctx, endpoint) != ""
}

func addressAnswers(ctx context.Context, a *address) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the resolver may be silent too
	defer cancel()
	endpoints := lookUp(ctx, a.host, a.port).endpoints
	preferAnswering(ctx, endpoints, endpointAnswers)
	return len(endpoints) > 0 && endpointAnswers(ctx, endpoints[0])
}

// mechanismOf reads "CURVE" or "NULL" from a node's ZMTP greeting. It returns "" on failure.
func mechanismOf(ctx context.Context, endpoint string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	connection, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", endpoint)
	if err != nil {
		return ""
	}
	go func() { <-ctx.Done(); _ = connection.Close() }()
	_ = connection.SetDeadline(time.Now().Add(time.Second))
	_, _ = connection.Write([]byte{0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0x7f, 3})
	greeting := make([]byte, 32)
	if _, err = io.ReadFull(connection, greeting); err != nil {
		return ""
	}
	return strings.TrimRight(string(greeting[12:]), "\x00")
}
