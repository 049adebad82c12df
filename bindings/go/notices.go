package shardbus

import (
	"fmt"
	"sync"
)

// notices logs each finding about a type once. Subjects name methods and fields but never values,
// so their number is bounded by the program's declarations.
type notices struct {
	typeName string
	logf     func(format string, args ...any)
	given    sync.Map
}

func (n *notices) once(subject, format string, args ...any) {
	if _, repeated := n.given.LoadOrStore([2]string{subject, format}, true); !repeated {
		n.logf("shardbus: type %s: %s", n.typeName,
			printable(subject+" "+fmt.Sprintf(format, args...)))
	}
}
