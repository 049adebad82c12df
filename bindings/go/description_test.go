package shardbus

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"
	"uuid"
)

func shapeText(t reflect.Type, use usage) string {
	all := outlines{limit: 8192, known: map[outlineKey]any{}}
	text, _ := json.Marshal(all.of(t, use))
	return strings.ReplaceAll(string(text), `"`, "")
}

func hasShape[T any](t *testing.T, use usage, want string) {
	t.Helper()
	if got := shapeText(reflect.TypeFor[T](), use); got != strings.Join(strings.Fields(want), "") {
		t.Errorf("%v is described as %s instead of %s", reflect.TypeFor[T](), got, want)
	}
}

var (
	inState      = usage{role: asState}
	inNewState   = usage{role: asState, initialised: true}
	inParameters = usage{role: asParameters}
	inReply      = usage{role: asResult}
)

func TestShapesOfPlainTypes(t *testing.T) {
	type pair struct {
		_msgpack struct{} `msgpack:",as_array"` //lint:ignore U1000 the codec reads its tag
		A        uint8
		B        []byte
	}
	type nest []nest
	hasShape[map[string][]**float32](t, inState, "[map,str,[list,[optional,float]]]")
	hasShape[map[time.Duration]struct{}](t, inState, "[set,duration]")
	hasShape[[2]time.Time](t, inState, "[list,time]")
	hasShape[pair](t, inState, "[tuple,int,bytes]")
	hasShape[[]bool](t, inParameters, "[optional,[list,bool]]")
	hasShape[[]bool](t, inReply, "[optional,[list,bool]]")
	hasShape[[]bool](t, usage{role: asResult, portable: true}, "[list,bool]")
	hasShape[map[int]struct{}](t, inReply, "any")
	hasShape[struct{}](t, inParameters, "[union,nil,[record,,[]]]")
	hasShape[*big.Int](t, inState, "any")
	hasShape[net.IP](t, inState, "any")
	hasShape[nest](t, inState, "any")
	hasShape[func()](t, inReply, "any")
}

func TestTheStandardUUIDIsThatOfOtherLanguages(t *testing.T) {
	const text = "123e4567-e89b-12d3-a456-426614174000"
	id := uuid.MustParse(text)
	hasShape[uuid.UUID](t, inState, "uuid")
	hasShape[uuid.UUID](t, inReply, "any")
	loadsAs(t, Type[string]{}, id, text)
	loadsAs(t, Type[uuid.UUID]{}, text, id)
	loadsAs(t, Type[uuid.UUID]{}, id[:], id)
}

func TestShapesFollowTagsAndEmbedding(t *testing.T) {
	type base struct{ Kept int }
	type Extra struct{ Rare int }
	type tagged struct {
		base
		*Extra
		Name   string `json:"name,omitempty"`
		Amount int    `msgpack:"amount,alias:sum"`
		Secret bool   `json:"-"`
		Cache  int    `msgpack:"-"`
	}
	hasShape[tagged](t, inState, `[record,tagged,[[Kept,int,true,0],[Rare,int,true],
		[name,str,true,],[amount,int,true],[Secret,bool,true,false]]]`)
	hasShape[tagged](t, inParameters, `[union,nil,[record,,[[Kept,int,true,0],
		[Rare,[optional,int],true],[name,str,true,],[amount,int,true],[sum,int,true]]]]`)
	hasShape[tagged](t, inReply, `[record,tagged,[[Kept,int,false],[Rare,[optional,int],true],
		[name,str,true],[amount,int,false]]]`)
}

func TestFieldsThatNewCanSetHaveNoDefault(t *testing.T) {
	type item struct{ N int }
	type basket struct {
		First *item
		Rest  []item
	}
	hasShape[basket](t, inNewState, `[record,basket,[
		[First,[optional,[record,item,[[N,int,true]]]],true],
		[Rest,[list,[record,item,[[N,int,true,0]]]],true]]]`)
	type tree struct{ Kids []tree }
	hasShape[tree](t, inState, "[record,tree,[[Kids,[list,[ref,tree]],true,[]]]]")
	hasShape[tree](t, inNewState,
		"[record,tree,[[Kids,[list,[record,tree,[[Kids,[list,[ref,tree]],true,[]]]]],true]]]")
}

type (
	term   interface{}
	negate struct{ Of term }
)

func TestShapesOfVariantsAndEvents(t *testing.T) {
	if err := Variant(map[string]term{"Minus": &negate{}, "Number": 0}); err != nil {
		t.Fatal(err)
	}
	const union = "[union,[record,Minus,[[Of,[optional,[union,[ref,Minus],int]],true,null]]],int]"
	hasShape[term](t, usage{role: asEvent}, union)
	hasShape[term](t, inState, "[optional,"+union+"]")
	type paid struct{}
	hasShape[*paid](t, usage{role: asEvent}, "[union,[record,,[]]]")
	hasShape[int](t, usage{role: asEvent}, "[union,int]")
}

type wrapper[T any] struct{ In *T }

func TestARefNeverNamesAnotherTypeOfThatName(t *testing.T) {
	hasShape[wrapper[wrapper[int]]](t, inReply, `[record,wrapper,[[In,[optional,
		[record,wrapper,[[In,[optional,int],false]]]],false]]]`)
}

func TestADefaultIsWhatTheZeroValueWrites(t *testing.T) {
	type inner struct {
		At   time.Time
		Data []byte
		List []int
		Map  map[string]int
		Set  map[int]struct{}
		Text string
		Next *inner
	}
	for _, how := range []rules{{stored: true, portable: true}, {}} {
		use := inParameters
		if how.stored {
			use = inState
		}
		value, _ := zeroRecord(shapeOf(reflect.TypeFor[inner]()), use)
		declared, _ := encode(value, false)
		if written, _ := how.tryEncode(new(inner)); !sameValue(declared, written) {
			t.Errorf("the default is %x, but the zero value is %x", declared, written)
		}
	}
}

func handles[P any](t *Type[int], method string) {
	Handle(t, method, func(context.Context, *Entity[int], P) (any, error) { return nil, nil })
}

type eightOf[T any] struct{ A, B, C, D, E, F, G, H *T }

type vast = eightOf[eightOf[eightOf[eightOf[eightOf[eightOf[eightOf[int]]]]]]]

func TestVastTypesAreDescribedInPartAndAlwaysAlike(t *testing.T) {
	hosted := &Type[int]{Name: "t"}
	handles[vast](hosted, "vast")
	handles[struct{ Small int }](hosted, "small")
	var first []byte
	for i := 0; i < 2; i++ {
		k, _ := hosted.compile(Config{})
		packed := k.behaviour["description"].([]byte)
		if len(packed) > maxDescription || !bytes.Contains(packed, []byte("Small")) ||
			!bytes.Contains(packed, []byte("eightOf")) || i > 0 && !bytes.Equal(packed, first) {
			t.Fatalf("the description has %d bytes: %.200q", len(packed), packed)
		}
		first = packed
	}
}

func TestDescriptionsNeverOverfillTheHandshakeOfAnOldProgram(t *testing.T) {
	hosted := catalog{}
	for i := 0; i < 20; i++ {
		name := fmt.Sprint("t", i)
		hosted[name], _ = (&Type[int]{Name: name}).compile(Config{})
		hosted[name].behaviour["description"] = make([]byte, maxDescription)
	}
	hello := map[string]any{}
	hosted.announce(hello, Config{}, 1, 1)
	if packed, err := hosted.packHello(hello); err != nil || len(packed) > maxDescription {
		t.Errorf("the handshake has %d bytes: %v", len(packed), err)
	}
	for _, k := range hosted {
		k.defined, k.behaviour["description"] = true, make([]byte, maxDescription)
	}
	if _, err := hosted.packHello(hello); err == nil || err.Code != ErrTooLarge {
		t.Errorf("defined types must not lose their descriptions: %v", err)
	}
}

func TestIndexesAreDescribedInTheirOrder(t *testing.T) {
	for _, hosted := range []*Type[int]{Define[int]("t"), {Name: "t"}} {
		handles[int](hosted, "put")
		hosted.Indexes = [][]string{}
		if text, err := Describe(hosted); err != nil || bytes.Contains(text, []byte("indexes")) {
			t.Errorf("without indexes, the description is %s: %v", text, err)
		}
		hosted.Indexes = [][]string{{"owner", "created"}, {"address.city"}, nil}
		const want = `"indexes":[["owner","created"],["address.city"],[]]`
		if text, err := Describe(hosted); err != nil || !bytes.Contains(text, []byte(want)) {
			t.Fatalf("the description is %s: %v", text, err)
		}
		k, _ := hosted.compile(Config{})
		var sent map[string]any
		err := decode(k.behaviour["description"].([]byte), &sent)
		if text, _ := json.Marshal(sent); err != nil || !bytes.Contains(text, []byte(want)) {
			t.Errorf("the worker sends %s: %v", text, err)
		}
	}
}
