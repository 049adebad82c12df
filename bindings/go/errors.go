package shardbus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Code is an error code of the protocol. Test for one with errors.Is(err, ErrTimeout). A handler
// refuses a call by returning one, wrapped or not.
type Code uint16

// Error returns the code's name, such as "unknown_outcome".
func (c Code) Error() string {
	if name, _, _ := c.info(); name != "" {
		return name
	}
	return fmt.Sprintf("error_%d", uint16(c))
}

// Retryable reports whether the same call may succeed later.
func (c Code) Retryable() bool {
	_, retry, _ := c.info()
	return retry != "no"
}

// MayHaveHappened reports whether the call may have taken effect despite the error.
func (c Code) MayHaveHappened() bool {
	_, _, happened := c.info()
	return happened
}

// Error is a Code with details. It also matches context.DeadlineExceeded if time ran out, and
// context.Canceled if the caller's context was cancelled.
type Error struct {
	Code Code
	Text string
	// RetryAfter is how long the node advises to wait after ErrOverloaded, or 0 without advice.
	RetryAfter time.Duration
	// Cause tells errors of one Code apart, as "no_worker" does. It is empty if the node gave none.
	Cause string

	cause   error
	fromAPI bool // made by this package, as opposed to a handler's own refusal
}

func (e *Error) Error() string {
	if e.Text == "" {
		return e.Code.Error()
	}
	return e.Code.Error() + ": " + e.Text
}

// Unwrap returns the Code.
func (e *Error) Unwrap() error { return e.Code }

// Is matches the errors of package context.
func (e *Error) Is(target error) bool {
	late := e.Code == ErrTimeout || e.Code == ErrExpired
	return errors.Is(e.cause, target) || late && target == context.DeadlineExceeded
}

// As finds the *Rejected of an error with the code ErrRejected.
func (e *Error) As(target any) bool { return e.Code == ErrRejected && errors.As(e.cause, target) }

// UndeliveredError reports tells that no node has confirmed. They may or may not have arrived.
type UndeliveredError struct {
	Count uint64
	Err   error // the most recent reason, an *Error
}

func (e *UndeliveredError) Error() string {
	return fmt.Sprintf("%d tells were not confirmed: %v", e.Count, e.Err)
}

// Unwrap returns Err.
func (e *UndeliveredError) Unwrap() error { return e.Err }

func fail(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, args...), fromAPI: true}
}

func (e *Error) because(cause error) *Error {
	e.cause = cause
	return e
}

// forCaller turns a handler's error into its answer, and tells whether it was a deliberate refusal.
func forCaller(err error) (answer *Error, refusal bool) {
	var detailed *Error
	var rejected *Rejected
	var code Code
	text := err.Error()
	switch {
	case !errors.As(err, &code) || code == 0:
		code = ErrHandlerFailed
	case code == ErrRejected && errors.As(err, &rejected):
		if invalid := checkReason(rejected.Reason); invalid != nil {
			return forCaller(invalid)
		}
		return rejected.asError(), true
	case !errors.As(err, &detailed) || !detailed.fromAPI:
		refusal = true
	case !code.MayHaveHappened():
		code = ErrHandlerFailed // "not delivered" is true of the nested call, but not of this one
	}
	return fail(code, "%s", clip(strings.TrimPrefix(text, code.Error()+": "))), refusal
}

// clip makes a text fit the wire.
func clip(text string) string {
	text = strings.ToValidUTF8(text, "?")
	if len(text) > maxText {
		return strings.ToValidUTF8(text[:maxText], "")
	}
	return text
}
