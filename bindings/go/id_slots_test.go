package shardbus

import (
	"context"
	"testing"
	"time"
)

func TestASlotIDOfTheUserIsARepeatAndEndsItsSlot(t *testing.T) {
	running := idSlots.take()
	ref := Ref{peer: &peer{}, typeName: "t"}.WithOperation(string(running.id()))
	m, err := ref.message(context.Background(), "m", nil)
	if err != nil || m.headers["$repeat"] != true {
		t.Fatal(m, err)
	}
	if idSlots.release(running); idSlots.take().name == running.name {
		t.Fatal("the slot is still in use")
	}
}

func TestNoSlotIsUsedIfANodeWouldIgnoreKeep(t *testing.T) {
	if _, hasSlot := new(message).ensureOperation(50 * 24 * time.Hour); hasSlot {
		t.Fatal("the call has a slot")
	}
}

func TestASlotEndsBeforeItsNumberWraps(t *testing.T) {
	var pool idSlotPool
	first := pool.take()
	slot := first
	for use := 0; use <= 65535; use++ {
		if id := slot.id(); slot.name != first.name || int(id[16])<<8|int(id[17]) != use {
			t.Fatalf("use %d has the id %x", use, id)
		}
		pool.release(slot)
		slot = pool.take()
	}
	if slot.name == first.name {
		t.Fatal("the slot is still in use")
	}
}
