package shardbus

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

func shownEvent[E any](data []byte) string {
	item, err := decodeEvent[E](CommittedEvent[[]byte]{Event: data})
	if errors.Is(err, ErrDecodeFailed) {
		return "decode_failed"
	}
	event := reflect.ValueOf(item.Event)
	shown := event.Type().Name()
	for i := 0; i < event.NumField(); i++ {
		value := event.Field(i).Interface()
		if at, ok := value.(time.Time); ok {
			value = at.UnixMilli()
		}
		shown += fmt.Sprint(" ", value)
	}
	return shown
}

func TestEventsOfOtherLanguages(t *testing.T) {
	type (
		event interface{}
		Paid  struct {
			Amount int `json:"amount"`
		}
		Moved struct {
			Row    int `json:"row"`
			Column int `json:"column"`
		}
		Stamped struct {
			At time.Time `json:"at"`
		}
		Opened struct {
			Owner string `json:"owner"`
		}
		Closed  Opened
		Cleared struct{}
	)
	if err := Variant(map[string]event{"Paid": Paid{}, "Moved": Moved{}, "Stamped": Stamped{},
		"Opened": Opened{}, "Closed": Closed{}, "Cleared": Cleared{}}); err != nil {
		t.Fatal(err)
	}
	var cases []struct{ Name, Hex, Read string }
	err := json.Unmarshal(valid(os.ReadFile("../../tests/events/fixtures/forms.json")), &cases)
	if err != nil || len(cases) == 0 {
		t.Fatal("no vectors:", err)
	}
	for _, one := range cases {
		data := valid(hex.DecodeString(one.Hex))
		if got := shownEvent[event](data); got != one.Read {
			t.Errorf("%s: got %s, want %s", one.Name, got, one.Read)
		}
		if got := shownEvent[Paid](data); strings.HasPrefix(one.Read, "Paid") && got != one.Read {
			t.Errorf("%s, without a Variant: got %s", one.Name, got)
		}
		for size := 1; size < len(data); size++ {
			if got := shownEvent[event](data[:size]); got != "decode_failed" {
				t.Errorf("%s, cut to %d bytes: got %s", one.Name, size, got)
			}
		}
	}
}
