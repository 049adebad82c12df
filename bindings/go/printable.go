package shardbus

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// printable keeps text from other processes from controlling a terminal or forging a line of a log.
// It escapes control characters, line separators, changes of direction and what is not UTF-8.
func printable(text string) string {
	var shown strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if unicode.IsControl(r) || r >= 0x2028 && r <= 0x202e || r >= 0x2066 && r <= 0x2069 ||
			r == utf8.RuneError && size == 1 {
			for i := 0; i < size; i++ {
				fmt.Fprintf(&shown, `\x%02x`, text[i])
			}
		} else {
			shown.WriteString(text[:size])
		}
		text = text[size:]
	}
	return shown.String()
}

// stackTrace is this process's own text, so a log keeps its lines.
type stackTrace string

// logf passes harmless arguments on as they are, because Config.Logf may inspect an error.
func (p *peer) logf(format string, args ...any) {
	for i, arg := range args {
		_, own := arg.(stackTrace)
		if text := fmt.Sprint(arg); !own && printable(text) != text {
			args[i] = printable(text)
		}
	}
	p.config.Logf(format, args...)
}
