package pleiad

/*
#include <pleiad/sdk.h>
#include <stdlib.h>
#include <sys/eventfd.h>

struct completion {
	struct completion *next;
	struct pl_hsm_result *result;
	int event;
};
static struct completion *completed;

static void on_done(void *arg, struct pl_hsm_result *result)
{
	struct completion *c = arg, *head = __atomic_load_n(&completed, __ATOMIC_RELAXED);
	const int event = c->event;
	c->result = result;
	do
		c->next = head;
	while (!__atomic_compare_exchange_n(&completed, &head, c, true, __ATOMIC_RELEASE, __ATOMIC_RELAXED));
	if (!head)
		eventfd_write(event, 1);
}

static struct completion *take_completed(void)
{
	return __atomic_exchange_n(&completed, NULL, __ATOMIC_ACQUIRE);
}

static pl_err start(struct pl_hsm_key *key, struct pl_hsm_call call, struct completion *c)
{
	return pl_hsm_start(key, &call, on_done, c);
}
*/
import "C"

import (
	"context"
	"os"
	"runtime"
	"sync"
	"unsafe"
)

// A queue lets goroutines wait for operations without occupying a thread each. libpleiad's I/O
// thread links each result into a list and signals an eventfd, so it never enters the Go runtime.
type queue struct {
	once    sync.Once
	event   C.int
	mutex   sync.Mutex
	waiting map[*C.struct_completion]chan outcome[Result]
}

// All clients share one queue, whose goroutine lasts as long as the process.
var completions queue

// available starts the queue if necessary. Without a file descriptor for it, calls must block.
func (q *queue) available() bool {
	q.once.Do(func() {
		q.waiting = map[*C.struct_completion]chan outcome[Result]{}
		if q.event = C.eventfd(0, C.EFD_CLOEXEC|C.EFD_NONBLOCK); q.event >= 0 {
			go q.deliver(os.NewFile(uintptr(q.event), "pleiad completions"))
		}
	})
	return q.event >= 0
}

func (q *queue) deliver(event *os.File) {
	var counter [8]byte
	for {
		if _, err := event.Read(counter[:]); err != nil {
			return
		}
		for c := C.take_completed(); c != nil; {
			next := c.next
			value, err := take(c.result)
			q.remove(c) <- outcome[Result]{value, err}
			c = next
		}
	}
}

func (q *queue) add() (*C.struct_completion, chan outcome[Result]) {
	c, done := (*C.struct_completion)(C.malloc(C.sizeof_struct_completion)), make(chan outcome[Result], 1)
	c.event = q.event
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.waiting[c] = done
	return c, done
}

func (q *queue) remove(c *C.struct_completion) chan outcome[Result] {
	q.mutex.Lock()
	done := q.waiting[c]
	delete(q.waiting, c)
	q.mutex.Unlock()
	C.free(unsafe.Pointer(c))
	return done
}

// run starts an operation, and waits for its result or the end of the context.
func (q *queue) run(ctx context.Context, key *C.struct_pl_hsm_key, call C.struct_pl_hsm_call) (Result, error) {
	c, done := q.add()
	runtime.LockOSThread()
	err := check(C.start(key, call, c))
	runtime.UnlockOSThread()
	if err != nil {
		q.remove(c)
		return Result{}, err
	}
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
}
