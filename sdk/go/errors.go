package pleiad

import (
	"context"
	"errors"
)

// A Code is Pleiad's stable name for an error. Test for one with
// errors.Is(err, pleiad.Code("NAME_TAKEN")).
type Code string

func (c Code) Error() string { return "pleiad: " + string(c) }

// Targets for errors.Is. The first three stand for several codes each.
var (
	ErrDenied   = errors.New("pleiad: the policy or the team does not allow this call")
	ErrNotFound = errors.New("pleiad: there is no such key, secret, profile or file")
	ErrMismatch = errors.New("pleiad: the signature or tag does not match")
	ErrClosed   = invalid("the client or key is closed; open it again")
)

// An Error is a refusal or a failure.
type Error struct {
	Code    Code
	Kind    string // the code's class, such as "DENIED", "INVALID" or "AGAIN"
	Message string // the cause and a remedy
}

func (e *Error) Error() string { return "pleiad: " + e.Message + " [" + string(e.Code) + "]" }

// Is matches the error's Code, the variables of this package, and context.DeadlineExceeded.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrDenied:
		return e.Kind == "DENIED"
	case ErrNotFound:
		return e.Kind == "NOT_FOUND"
	case ErrMismatch:
		return e.Code == "SIGNATURE" || e.Code == "SIGNATURE_SIZE" || e.Code == "MAC_MISMATCH" || e.Code == "MAC_SIZE"
	case context.DeadlineExceeded:
		return e.Code == "NET_DEADLINE"
	}
	return target == e.Code
}

func invalid(message string) error {
	return &Error{Code: "CALL_ARGUMENT", Kind: "INVALID", Message: message}
}
