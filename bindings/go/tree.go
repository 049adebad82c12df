package shardbus

import (
	"bytes"
	"errors"
	"io"
	"sync"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// treeReader reads untrusted MessagePack. Unlike the library's dynamic decoding, it accepts every
// map key and extension, limits nesting, and never allocates by an announced length alone.
//
// A tree is nil, bool, uint64, a negative int64, float64, str, []byte, extension, []any or
// map[string]any. Byte strings point into the input.
type treeReader struct {
	data    []byte
	rest    bytes.Reader
	decoder *msgpack.Decoder
}

type (
	str       []byte
	extension []byte
)

var treeReaders = sync.Pool{New: func() any {
	r := &treeReader{}
	r.decoder = msgpack.NewDecoder(&r.rest)
	r.decoder.SetCustomStructTag("json")
	return r
}}

func newTreeReader(data []byte) *treeReader {
	r := treeReaders.Get().(*treeReader)
	r.data = data
	r.rest.Reset(data)
	return r
}

// release is optional. Trees stay valid.
func (r *treeReader) release() {
	if len(r.data) <= flushBytes { // otherwise the decoder may keep a large buffer
		r.data = nil
		r.rest.Reset(nil)
		treeReaders.Put(r)
	}
}

func (r *treeReader) offset() int { return len(r.data) - r.rest.Len() }

// read returns the next value, which may have `depth` levels of containers.
func (r *treeReader) read(depth int) (any, error) {
	start := r.offset()
	if start == len(r.data) {
		return nil, io.EOF
	}
	switch code := r.data[start]; {
	case code <= msgpcode.PosFixedNumHigh:
		_, err := r.rest.ReadByte()
		return uint64(code), err
	case msgpcode.IsString(code):
		text, err := r.take(r.decoder.DecodeBytesLen())
		return str(text), err
	case msgpcode.IsBin(code):
		return r.take(r.decoder.DecodeBytesLen())
	case msgpcode.IsExt(code):
		_, size, err := r.decoder.DecodeExtHeader()
		_, err = r.take(size, err)
		return extension(r.data[start:r.offset()]), err
	case isArray(code):
		return r.readArray(depth)
	case isMap(code):
		return r.readMap(depth)
	}
	value, err := r.decoder.DecodeInterfaceLoose()
	if number, ok := value.(int64); ok && number >= 0 {
		return uint64(number), err
	}
	return value, err
}

func isArray(code byte) bool {
	return msgpcode.IsFixedArray(code) || code == msgpcode.Array16 || code == msgpcode.Array32
}

func isMap(code byte) bool {
	return msgpcode.IsFixedMap(code) || code == msgpcode.Map16 || code == msgpcode.Map32
}

func (r *treeReader) take(size int, err error) ([]byte, error) {
	if err = r.check(size, 1, err); err != nil {
		return nil, err
	}
	start := r.offset()
	_, err = r.rest.Seek(int64(size), io.SeekCurrent)
	return r.data[start : start+size : start+size], err
}

func (r *treeReader) check(size, depth int, err error) error {
	switch {
	case err != nil:
		return err
	case size < 0 || size > r.rest.Len():
		return io.ErrUnexpectedEOF
	case depth == 0:
		return errors.New("containers are nested too deeply")
	}
	return nil
}

func (r *treeReader) readArray(depth int) ([]any, error) {
	size, err := r.decoder.DecodeArrayLen()
	if err = r.check(size, depth, err); err != nil {
		return nil, err
	}
	items := make([]any, 0, min(size, 16))
	for len(items) < size && err == nil {
		var item any
		item, err = r.read(depth - 1)
		items = append(items, item)
	}
	return items, err
}

// readMap represents a key that is not a str by its encoding.
func (r *treeReader) readMap(depth int) (map[string]any, error) {
	size, err := r.decoder.DecodeMapLen()
	err = r.check(size, depth, err)
	items := map[string]any{}
	for ; size > 0 && err == nil; size-- {
		start := r.offset()
		var key any
		if key, err = r.read(depth - 1); err == nil {
			name, ok := key.(str)
			if !ok {
				name = r.data[start:r.offset()]
			}
			items[string(name)], err = r.read(depth - 1)
		}
	}
	return items, err
}
