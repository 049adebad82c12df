package shardbus

import (
	"errors"
	"math"
)

// deadLetterMethod is the method under which Type.OnDeadLetter gets its messages.
const deadLetterMethod = "on_dead_letter"

// DeadLetter is a stored message that was given up.
type DeadLetter struct {
	Type, ID, Method string // where it was going
	Code             Code   // of the last failure; 0 if this package is too old to know it
	Text             string // describes that failure; for ErrRejected, it is the Reason

	payload []byte // nil if it was left out
}

// Payload decodes the message's payload into the variable that target points to. It returns
// ErrTooLarge for one of more than 512 KiB, which is left out.
func (d DeadLetter) Payload(target any) error {
	if d.payload == nil {
		return fail(ErrTooLarge, "the payload for %s has more than 512 KiB; read it with "+
			"shardbusctl dead-letters", d.Method)
	}
	if err := decode(d.payload, target); err != nil {
		return fail(ErrDecodeFailed, "the payload for %s does not fit a %T: %v",
			d.Method, target, err).because(err)
	}
	return nil
}

func readDeadLetter(data []byte) (DeadLetter, error) {
	tree, err := newTreeReader(data).read(maxDepth)
	var p parser
	keys := p.fields(tree)
	letter := DeadLetter{Type: p.text(keys["type"]), ID: string(p.bytes(keys["id"])),
		Method: p.text(keys["method"]), Code: codeNamed(p.text(keys["error"])),
		Text: string(p.bytes(keys["text"])), payload: p.bytes(keys["payload"])}
	if err != nil || p.bad || letter.Type == "" {
		return letter, errors.New("the payload is not a dead letter; leave this method to the node")
	}
	return letter, nil
}

func codeNamed(wanted string) Code {
	for code := Code(1); code < math.MaxUint16 && wanted != ""; code++ {
		if name, _, _ := code.info(); name == wanted {
			return code
		}
	}
	return 0
}
