package shardbus

import (
	"encoding/binary"
	"math"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// packer appends MessagePack in its shortest forms, for the envelopes that every call needs.
type packer []byte

// sized takes the code of the 16-bit form, which that of the 32-bit form follows.
func (p packer) sized(code byte, n uint64) packer {
	if n <= math.MaxUint16 {
		return append(p, code, byte(n>>8), byte(n))
	}
	return binary.BigEndian.AppendUint32(append(p, code+1), uint32(n))
}

// short is sized for a type that also has an 8-bit form.
func (p packer) short(code byte, n uint64) packer {
	if n <= math.MaxUint8 {
		return append(p, code, byte(n))
	}
	return p.sized(code+1, n)
}

func (p packer) uint(n uint64) packer {
	switch {
	case n <= math.MaxInt8:
		return append(p, byte(n))
	case n <= math.MaxUint32:
		return p.short(msgpcode.Uint8, n)
	}
	return binary.BigEndian.AppendUint64(append(p, msgpcode.Uint64), n)
}

func (p packer) int(n int64) packer {
	if n < 0 {
		return p.value(n)
	}
	return p.uint(uint64(n))
}

func (p packer) array(size int) packer {
	if size <= int(msgpcode.FixedArrayMask) {
		return append(p, msgpcode.FixedArrayLow|byte(size))
	}
	return p.sized(msgpcode.Array16, uint64(size))
}

func (p packer) null() packer             { return append(p, msgpcode.Nil) }
func (p packer) raw(packed []byte) packer { return append(p, packed...) }

func (p packer) bytes(data []byte) packer {
	if data == nil {
		return p.null()
	}
	return p.short(msgpcode.Bin8, uint64(len(data))).raw(data)
}

func (p packer) text(text string) packer {
	if len(text) <= int(msgpcode.FixedStrMask) {
		return append(append(p, msgpcode.FixedStrLow|byte(len(text))), text...)
	}
	return append(p.short(msgpcode.Str8, uint64(len(text))), text...)
}

func (p packer) boolean(value bool) packer {
	if value {
		return append(p, msgpcode.True)
	}
	return append(p, msgpcode.False)
}

// value takes what cannot fail to encode, and is slower than the other methods.
func (p packer) value(value any) packer { return p.raw(pack(value)[1:]) }

func (p packer) list(items []any) packer {
	if len(items) == 0 {
		return p.array(0)
	}
	return p.raw(pack(items...))
}
