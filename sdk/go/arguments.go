package pleiad

/*
#include <pleiad/sdk.h>
#include <stdlib.h>
#include <string.h>

static void wipe_and_free(struct pl_bytes *block, size_t blocks)
{
	for (size_t i = 0; i < blocks; i++) {
		explicit_bzero((void *)block[i].p, block[i].n);
		free((void *)block[i].p);
	}
}
*/
import "C"

import (
	"context"
	"math"
	"strings"
	"time"
	"unsafe"
)

// No input that libpleiad accepts is larger, and cgo ends the process if malloc fails.
const maxInput = 32 << 20

// arguments holds what one call needs: its handles, and copies of its inputs in C memory, which
// stay valid if the caller stops waiting. After a wrong input, err is set and the call is not made.
type arguments struct {
	gates  []*gate
	blocks []C.struct_pl_bytes
	err    error
}

func enter(gates ...*gate) *arguments {
	for i, g := range gates {
		if !g.enter() {
			return &arguments{gates: gates[:i], err: ErrClosed}
		}
	}
	return &arguments{gates: gates, blocks: make([]C.struct_pl_bytes, 0, 4)}
}

func (a *arguments) release() {
	if len(a.blocks) > 0 {
		C.wipe_and_free(&a.blocks[0], C.size_t(len(a.blocks)))
	}
	for _, g := range a.gates {
		g.leave()
	}
}

func (a *arguments) refuse(message string) {
	if a.err == nil {
		a.err = invalid(message)
	}
}

// ready returns the reason why the call must not be made, if there is one.
func (a *arguments) ready(ctx context.Context) error {
	if ctx == nil {
		a.refuse("the context is nil")
	}
	if a.err != nil {
		return a.err
	}
	return ctx.Err()
}

func (a *arguments) bytes(value []byte) C.struct_pl_bytes {
	if len(value) > maxInput {
		a.refuse("an input is larger than 32 MiB")
	}
	if len(value) == 0 || a.err != nil {
		return C.struct_pl_bytes{}
	}
	block := C.struct_pl_bytes{p: C.CBytes(value), n: C.size_t(len(value))}
	a.blocks = append(a.blocks, block)
	return block
}

// place copies one or more C structs into C memory.
func place[T any](a *arguments, values ...T) *T {
	size := len(values) * int(unsafe.Sizeof(values[0]))
	return (*T)(a.bytes(unsafe.Slice((*byte)(unsafe.Pointer(&values[0])), size)).p)
}

// document lets only nil select the default, so that an empty policy file does not.
func (a *arguments) document(value []byte) C.struct_pl_bytes {
	if value != nil && len(value) == 0 {
		a.refuse("a policy, grant or descriptor is empty")
	}
	return a.bytes(value)
}

func (a *arguments) text(value string) *C.char {
	if strings.ContainsRune(value, 0) {
		a.refuse("a name or path contains a NUL character")
	}
	return (*C.char)(a.bytes([]byte(value + "\x00")).p)
}

func (a *arguments) optional(value string) *C.char {
	if value == "" {
		return nil
	}
	return a.text(value)
}

func (a *arguments) list(values []string) (*C.struct_pl_bytes, C.size_t) {
	if len(values) == 0 {
		return nil, 0
	}
	items := make([]C.struct_pl_bytes, len(values))
	for i, value := range values {
		items[i] = a.bytes([]byte(value))
	}
	return place(a, items...), C.size_t(len(items))
}

func (a *arguments) count(value int) C.size_t {
	if value < 0 || value > math.MaxInt32 {
		a.refuse("a number is negative or too large")
	}
	return C.size_t(value)
}

// duration rounds up, because zero selects the default.
func (a *arguments) duration(value, unit time.Duration) C.uint {
	if value < 0 {
		a.refuse("a duration is negative")
	}
	if value/unit >= math.MaxInt32 {
		return math.MaxInt32
	}
	return C.uint((value + unit - 1) / unit)
}

func (a *arguments) deadline(ctx context.Context) C.uint {
	if ctx == nil {
		return 0
	}
	end, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	if left := time.Until(end); left > 0 {
		return a.duration(left, time.Millisecond)
	}
	return 1
}
