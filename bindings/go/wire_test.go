package shardbus

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

type vector struct{ Name, Hex string }

func vectors(t *testing.T, folder string) map[string][]byte {
	files, _ := filepath.Glob("../../tests/vectors/" + folder + "/*.json")
	if len(files) == 0 {
		t.Fatal("tests/vectors is missing")
	}
	all := map[string][]byte{}
	for _, file := range files {
		var listed []vector
		text, err := os.ReadFile(file)
		if err != nil || json.Unmarshal(text, &listed) != nil {
			t.Fatal("cannot read", file)
		}
		for _, v := range listed {
			all[v.Name], _ = hex.DecodeString(v.Hex)
		}
	}
	return all
}

func TestValidVectorsAreRead(t *testing.T) {
	turn := func(r request) request {
		r.turn, r.activation, r.typeName, r.id = 7, 3, "cart", "cart-42"
		return r
	}
	seven, one := uint64(7), []byte{3}
	bodies := map[string]any{
		"reply":                          answer{seven, one, nil},
		"reply: payload as str":          answer{seven, one, nil},
		"reply: payload left out":        answer{seven, nil, nil},
		"error":                          answer{seven, nil, fail(ErrNoSuchMethod, "gett")},
		"error: code of a later version": answer{seven, nil, fail(999, "")},
		"reject: try later":              refusal{fail(ErrBusy, ""), 1500 * time.Millisecond},
		"credit":                         amount{2048, 8388608},
		"cancel":                         cancellation{3, true},
		"drop":                           dropped{7, 300},
		"part":                           part{7, []byte{0x95, 5}},
		"part_ack":                       uint64(131072),
		"pressure":                       map[target]bool{{"cart", "cart-42", false}: true},
		"activate: load only":            turn(request{kind: kindActivate, state: one, mode: 1}),
		"deactivate":                     turn(request{kind: kindDeactivate, reason: ReasonIdle}),
		"deactivate: keep": turn(request{kind: kindDeactivate, stateLimit: 1 << 28,
			keep: true}),
		"welcome: worker": welcome{session: 8446744073709551, node: "node-a",
			credit: amount{1024, 4 << 20}, batch: 1024, frame: 1 << 20, id: 256, payload: 1044480,
			ping: 2 * time.Second, lease: 2500 * time.Millisecond},
		"invoke": turn(request{kind: kindInvoke, calls: []incoming{
			{pack(3238988543385071, 9), "add", 5 * time.Second, map[string]any{
				"op":     []byte("order-7"),
				"$chain": []any{[]any{str("user"), []byte("ann"), uint64(5)}}}, []byte{1}},
			{nil, "add", 0, nil, []byte{2}}}}),
	}
	for name, data := range vectors(t, "valid") {
		got, err := readEnvelope(newTreeReader(data))
		if err != nil || got.size != len(data) {
			t.Errorf("%s: read %d of %d bytes: %v", name, got.size, len(data), err)
		}
		if want, ok := bodies[name]; ok && !reflect.DeepEqual(got.body, want) {
			t.Errorf("%s: got %#v, want %#v", name, got.body, want)
		}
		delete(bodies, name)
	}
	if len(bodies) > 0 {
		t.Error("missing vectors:", bodies)
	}
}

func TestOutputEqualsVectors(t *testing.T) {
	valid := vectors(t, "valid")
	tell, _ := newMessage("counter", "cart-42", "add", map[string]int{"amount": 3}, false)
	tell.setHeader("op", "u-1")
	valid["tell: headers"][2] = 1 // the greeted flag
	timer, _ := Timer{"expiry", time.Second, 2 * time.Second, "expire", nil}.fields(effectSet,
		&kind{name: "cart", handlers: map[string]handler{"expire": {}}}, maxDelay)
	for name, got := range map[string][]byte{
		"tell: headers":    tell.pack(newSession(nil, "", nil), 0),
		"reply: to a port": answer{payload: []byte{0xc0}}.pack(nil, pack(3238988543385071, 17)),
		"error":            answer{err: fail(ErrNoSuchMethod, "gett")}.pack(nil, []byte{7}),
		"ping":             control(kindPing),
		"offer: nothing":   control(kindOffer, []any{}),
		"effect":           control(kindEffect, append([]any{3}, timer...)...),
	} {
		if string(got) != string(valid[name]) {
			t.Errorf("%s: got %x, want %x", name, got, valid[name])
		}
	}
}

// The others are of kinds that no node sends to us, or have a correlation, which is only copied.
func TestRefusedVectors(t *testing.T) {
	refused := vectors(t, "refused")
	for _, prefix := range []string{"c1", "nil", "an ", "a map", "only", "no correlation", "array",
		"map", "str of", "bin", "ext", "ask cut", "depth", "kind is", "kind has", "flags", "welcome",
		"reject", "credit", "reply", "error"} {
		found := false
		for name, data := range refused {
			if strings.HasPrefix(name, prefix) {
				found = true
				if _, err := readEnvelope(newTreeReader(data)); err == nil {
					t.Errorf("%s was accepted", name)
				}
			}
		}
		if !found {
			t.Errorf("no vector starts with %q", prefix)
		}
	}
}

func TestQuickReadsAgreeWithTheGeneralReader(t *testing.T) {
	compare := func(data []byte) (quick bool) {
		var r request
		got := envelope{kind: kindInvoke, size: quickInvoke(data, &r)}
		if got.size > 0 && r.calls[0].correlation != nil { // it keeps the sender's widths
			r.calls[0].correlation = packer{}.value(valid(newTreeReader(r.calls[0].correlation).read(1)))
		}
		got.body = r
		if correlation, payload, size := quickReply(data); size > 0 {
			got = envelope{kindReply, size, answer{correlation, payload, nil}}
		}
		if want, err := readEnvelope(newTreeReader(data)); got.size > 0 &&
			(err != nil || !reflect.DeepEqual(got, want)) {
			t.Fatalf("%x: got %v, want %v, %v", data, got, want, err)
		}
		return got.size > 0
	}
	call := []any{[]any{1 << 50, 300}, "add", 5000, map[string]any{"op": "x"}, []byte{1}}
	for _, data := range [][]byte{pack(kindReply, 0, 70000, []byte{1, 2}),
		control(kindInvoke, 200, 3, "cart", []byte("a"), false, []any{call})} {
		if !compare(data) {
			t.Errorf("%x is usual", data)
		}
		for i := range data {
			compare(data[:i])
			for n := 0; n < 256; n++ {
				data[i]++
				compare(data)
			}
		}
	}
}

func TestThePackerWritesWhatTheLibraryWrites(t *testing.T) {
	for _, n := range []int{0, 15, 16, 31, 32, 127, 128, 255, 256, 65535, 65536} {
		data, wide := make([]byte, n), uint64(n)<<16
		got := packer{}.array(n).uint(uint64(n)).uint(wide).bytes(data).text(string(data))
		if string(got) != string(newWriter(rules{}).array(n, n, wide, data, string(data)).finish()) {
			t.Error("they differ for", n)
		}
	}
}
