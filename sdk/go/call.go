package pleiad

// #include <pleiad/sdk.h>
import "C"

import (
	"context"
	"io"
	"runtime"
)

func newError(e C.pl_err, detail *C.char) error {
	runtime.LockOSThread() // the message belongs to the thread
	defer runtime.UnlockOSThread()
	return &Error{
		Code:    Code(C.GoString(C.pl_error_name(e))),
		Kind:    C.GoString(C.pl_error_class(e)),
		Message: C.GoString(C.pl_error_message(e, detail)),
	}
}

// check converts the error of a call. The goroutine must have been locked to its thread since
// before that call, because the error's detail belongs to the thread.
func check(e C.pl_err) error {
	if C.pl_ok(e) {
		return nil
	}
	return newError(e, C.pl_hsm_detail())
}

type outcome[T any] struct {
	value T
	err   error
}

// block makes a blocking call and releases its arguments. If the context ends first, the call
// finishes in the background, and a handle that it has opened is closed.
func block[T any](ctx context.Context, a *arguments, call func() (T, error)) (T, error) {
	var none T
	if err := a.ready(ctx); err != nil {
		a.release()
		return none, err
	}
	locked := func() (T, error) {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer a.release()
		return call()
	}
	if ctx.Done() == nil {
		return locked()
	}
	done := make(chan outcome[T])
	go func() {
		value, err := locked()
		select {
		case done <- outcome[T]{value, err}:
		case <-ctx.Done():
			if handle, ok := any(value).(io.Closer); ok {
				_ = handle.Close()
			}
		}
	}()
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

func blockForResult(ctx context.Context, a *arguments, call func(**C.struct_pl_hsm_result) C.pl_err) (Result, error) {
	return block(ctx, a, func() (Result, error) {
		var r *C.struct_pl_hsm_result
		if err := check(call(&r)); err != nil {
			return Result{}, err
		}
		return take(r)
	})
}

// take copies a result and frees it.
func take(r *C.struct_pl_hsm_result) (Result, error) {
	defer C.pl_hsm_result_free(r)
	if e := C.pl_hsm_result_error(r); !C.pl_ok(e) {
		return Result{}, newError(e, C.pl_hsm_result_detail(r))
	}
	var n C.size_t
	p := C.pl_hsm_result_bytes(r, &n)
	return Result{Data: C.GoBytes(p, C.int(n)), Version: int(C.pl_hsm_result_version(r))}, nil
}

func data(r Result, err error) ([]byte, error) { return r.Data, err }
