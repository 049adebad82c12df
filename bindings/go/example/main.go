// Hosts a durable wallet and pays into it. The argument is the address of a node with a store.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"shardbus"
)

type Wallet struct {
	Balance int64 `msgpack:"balance"`
}

func add(_ context.Context, e *shardbus.Entity[Wallet], amount int64) (int64, error) {
	if e.State().Balance+amount < 0 {
		return 0, fmt.Errorf("%w: insufficient funds", shardbus.ErrInvalidArgument)
	}
	e.State().Balance += amount
	return e.State().Balance, nil
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	config := shardbus.Config{Addresses: os.Args[1:]}

	wallets := shardbus.Define[Wallet]("wallet")
	shardbus.Handle(wallets, "add", add)
	worker, err := shardbus.StartWorker(ctx, config, wallets)
	check(err)
	client, err := shardbus.Connect(ctx, config)
	check(err)

	ann := client.Entity("wallet", "ann").WithRetry(shardbus.RetryPolicy{})
	balance, err := shardbus.Ask[int64](ctx, ann, "add", 5)
	check(err)
	_, err = shardbus.Ask[int64](ctx, ann, "add", -1000)
	fmt.Println(balance, errors.Is(err, shardbus.ErrInvalidArgument))

	check(client.Close(ctx))
	check(worker.Stop(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
