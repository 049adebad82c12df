package shardbus

import (
	"reflect"
	"strings"
	"unicode"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

const (
	maxReason  = 128
	maxDetails = 64 << 10
)

// Rejected is an application's own error. A handler returns one from Reject or from an Ask, wrapped
// or not, and the caller finds an equal one with errors.As. It rolls a durable entity back, and is
// neither retried nor logged.
type Rejected struct {
	Reason string // 1 to 128 bytes of UTF-8 without control characters

	details string // packed, so that they pass through a handler unchanged
}

// Reject returns a *Rejected whose details are any value of at most 64 KiB, or nil. For bad
// arguments it returns another error, which fails the handler.
func Reject(reason string, details any) error {
	if err := checkReason(reason); err != nil {
		return err
	}
	data, err := encode(details, true)
	if err != nil {
		return fail(ErrInvalidArgument, "cannot encode the details of %s: %v", reason, err)
	}
	if len(data) > maxDetails {
		return fail(ErrTooLarge, "the details of %s have %d bytes, limit %d; send less",
			reason, len(data), maxDetails)
	}
	return &Rejected{reason, string(data)}
}

func (r *Rejected) Error() string { return ErrRejected.Error() + ": " + r.Reason }

// Unwrap returns ErrRejected.
func (r *Rejected) Unwrap() error { return ErrRejected }

// Is matches a rejection with the same Reason, so that one can serve as a sentinel.
func (r *Rejected) Is(target error) bool {
	other, ok := target.(*Rejected)
	return ok && other != nil && other.Reason == r.Reason
}

// Details decodes the details into the variable that target points to.
func (r *Rejected) Details(target any) error {
	if v := reflect.ValueOf(target); v.Kind() != reflect.Pointer || v.IsNil() {
		return fail(ErrInvalidArgument, "cannot decode into a %T; pass an address", target)
	}
	if err := decode(r.packed(), target); err != nil {
		return fail(ErrDecodeFailed, "the details of %s do not fit a %T: %v",
			r.Reason, target, err).because(err)
	}
	return nil
}

func (r *Rejected) packed() []byte {
	if r.details == "" {
		return []byte{msgpcode.Nil}
	}
	return []byte(r.details)
}

func (r *Rejected) asError() *Error { return fail(ErrRejected, "%s", r.Reason).because(r) }

func checkReason(reason string) *Error {
	if strings.IndexFunc(reason, unicode.IsControl) >= 0 {
		return fail(ErrInvalidArgument, "the rejection's name %.80q must have no control character",
			reason)
	}
	return checkText("the rejection's name", reason, 1, maxReason)
}
