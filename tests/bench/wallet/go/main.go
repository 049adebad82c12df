// The wallet with shardbus and with pgx. ../run.py describes the arguments and the input.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"shardbus"
)

const (
	viewed      = 1000
	distant     = 1001
	wallets     = 1002
	connections = 32
	update      = "UPDATE wallets SET total = total + $2 WHERE id = $1 RETURNING total"
)

type state struct {
	Total int64 `msgpack:"total"`
}

// adder returns the new total.
type adder func(writer, wallet int, amount int64) int64

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func typeOf(wallet int) string {
	switch wallet {
	case viewed:
		return "viewed"
	case distant:
		return "distant"
	}
	return "wallet"
}

func define(name string) *shardbus.Type[state] {
	kind := &shardbus.Type[state]{Name: name, Persistence: shardbus.PersistState}
	shardbus.Handle(kind, "add",
		func(_ context.Context, e *shardbus.Entity[state], amount int64) (int64, error) {
			e.State().Total += amount
			return e.State().Total, nil
		})
	shardbus.HandleRead(kind, "balance",
		func(_ context.Context, e *shardbus.Entity[state], _ any) (int64, error) {
			return e.State().Total, nil
		})
	return kind
}

func host(ctx context.Context, config shardbus.Config, proxy string) {
	withView := define("viewed")
	withView.View = func(s *state) any { return s }
	must(shardbus.StartWorker(ctx, config, define("wallet"), withView))
	config.Addresses = []string{proxy}
	must(shardbus.StartWorker(ctx, config, define("distant")))
	fmt.Println("ready")
	must(io.ReadAll(os.Stdin))
}

func throughBroker(ctx context.Context, config shardbus.Config) adder {
	client := must(shardbus.Connect(ctx, config))
	var refs [wallets]shardbus.Ref
	for wallet := range refs {
		refs[wallet] = client.Entity(typeOf(wallet), strconv.Itoa(wallet))
	}
	return func(_, wallet int, amount int64) int64 {
		return must(shardbus.Ask[int64](ctx, refs[wallet], "add", amount))
	}
}

func throughDriver(ctx context.Context, url string) adder {
	var links [connections]*pgx.Conn
	for writer := range links {
		links[writer] = must(pgx.Connect(ctx, url))
		must(links[writer].Prepare(ctx, "add", update))
	}
	return func(writer, wallet int, amount int64) (total int64) {
		err := links[writer].QueryRow(ctx, "add", wallet, amount).Scan(&total)
		return must(total, err)
	}
}

func measure(add adder) {
	var totals [wallets]atomic.Int64
	fmt.Println("ready")
	for {
		var writers, first, count int
		var seconds float64
		if _, err := fmt.Scanln(&writers, &first, &count, &seconds); err != nil {
			break
		}
		var writes atomic.Int64
		var group sync.WaitGroup
		start := time.Now()
		for writer := range writers {
			group.Go(func() {
				for more := true; more; more = time.Since(start).Seconds() < seconds {
					wallet := first + int(writes.Add(1))%count
					add(writer, wallet, 1)
					totals[wallet].Add(1)
				}
			})
		}
		group.Wait()
		fmt.Println(writes.Load(), time.Since(start).Seconds())
	}
	for wallet := range totals {
		if total, writes := add(0, wallet, 0), totals[wallet].Load(); total != writes {
			log.Fatalf("wallet %d has %d after %d writes", wallet, total, writes)
		}
	}
}

func main() {
	ctx, role, target := context.Background(), os.Args[1], os.Args[2]
	config := shardbus.Config{Addresses: []string{target}, Timeout: time.Minute}
	switch role {
	case "worker":
		host(ctx, config, os.Args[3])
	case "sql":
		measure(throughDriver(ctx, target))
	default:
		measure(throughBroker(ctx, config))
	}
}
