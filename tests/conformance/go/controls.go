package main

import (
	"context"

	"shardbus"
)

// crashAndAdvance is the example of lib/docs/entities/testing.md.
func crashAndAdvance(ctx context.Context, client *shardbus.Client) error {
	node := client.Entity("$node", "")
	if _, err := shardbus.Ask[int64](ctx, node, "test_crash", nil); err != nil {
		return err
	}
	_, err := shardbus.Ask[int64](ctx, node, "test_advance", map[string]int{"ms": 86_400_000})
	return err
}
