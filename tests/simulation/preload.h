/* What the files of the preloaded library share. The library replaces the C library's waiting,
 * clocks and entropy. The kernel still keeps the files, pipes and sockets. */
#ifndef PL_SIMULATION_PRELOAD_H
#define PL_SIMULATION_PRELOAD_H

#include "world.h"

#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <time.h>

#define EXPORT       __attribute__((visibility("default")))
#define THREAD_LOCAL thread_local __attribute__((tls_model("initial-exec")))
/* Exports `old` under another name too, such as its fortified form with a further argument. */
#define ALIAS(new, old) __asm__(".globl " #new "\n.type " #new ", @function\n.set " #new ", " #old)
/* The function that this library has replaced. */
#define REAL(name)                                                                                 \
    (__extension__({                                                                               \
        static typeof(&(name)) real_;                                                          \
        if (!real_)                                                                                \
            real_ = dlsym(RTLD_NEXT, #name);                                                       \
        real_;                                                                                     \
    }))

/* The calling thread. It is NULL once that thread has left the schedule. */
extern THREAD_LOCAL struct thread *me;
/* The process runs a program whose name begins with "pleiad". */
extern bool is_product;

/* Turns the result of RAW into that of a function of the C library. */
static inline long result(long raw)
{
    if (raw >= 0 || raw < -4095)
        return raw;
    errno = (int)-raw;
    return -1;
}

static inline int status(long raw) { return (int)result(raw); }

/* ---- start.c ---- */

/* Joins the world, unless that is done. Other libraries' constructors may run before ours. */
void attach(void);
/* Ends the process with a message, for a mistake in the use of the simulator. */
[[noreturn]] void give_up(const char *what, const char *detail);

/* ---- baton.c ---- */

/* What the handlers of signals that arrived during a wait have asked for. */
enum { RESTARTS = 1, INTERRUPTS = 2 };

/* Blocks all signals, so that none is handled without the baton. Returns the earlier mask. */
uint64_t block_signals(void);
void set_signals(uint64_t mask);
void await_baton(void);
/* Each of these gives up the baton, at most until the time, and may return early. They return
 * RESTARTS, INTERRUPTS, both or 0. */
int wait_until(int64_t until, const char *why);
int wait_on_descriptors(const struct pollfd *fds, size_t n, int64_t until);
int wait_on(const void *address, int64_t until);
/* Wakes up to `count` threads of this process that wait on the address. */
void wake(const void *address, int count);
/* Gives up the baton in about one of `times` calls. */
void sometimes_yield(unsigned times);
/* Returns a slot for a thread or process that the caller is about to start. */
struct thread *new_thread(void);

/* ---- clock.c ---- */

/* Converts a duration, or a reading of the clock, to the simulation's time. NULL means never. */
int64_t time_after(const struct timespec *duration);
int64_t time_at(clockid_t clock, const struct timespec *reading);

/* ---- entropy.c ---- */

void fill_random(void *out, size_t n);

/* ---- shortcuts.c ---- */

/* Decides whether this process takes shortcuts. Call it once `is_product` is set. */
void prepare_shortcuts(void);

/* ---- descriptors.c ---- */

/* Waits until a call with these flags of send(2) would not block. Returns 0 or -errno. */
long await_ready(int fd, short events, int flags);

/* ---- terminals.c ---- */

bool is_terminal(int fd);

/* ---- network.c and messages.c ---- */

bool is_tcp(int fd);
/* Returns the node at the other end of a TCP connection. */
int peer_of(int fd);
void forget_socket(int fd);
/* Like send(2), but returns -errno. */
long send_message(int fd, const void *bytes, size_t n, int flags);
/* Lets the end of the stream follow the messages that are on their way. */
void delay_close(int fd);

/* ---- labels.c ---- */

/* Returns the request or response that the thread's next message carries, once, or else "". */
const char *take_label(void);

/* ---- dates.c ---- */

/* Gives the file the simulated time. */
void stamp(int fd);

/* ---- disk.c and power.c ---- */

/* Like pwrite(2), or like write(2) if `offset` is negative, but returns -errno. */
long write_file(int fd, const void *bytes, size_t n, int64_t offset);
/* Each of these is called before a change of the caller's disk, and returns the entry that the
 * caller must give to settle() with the change's result. */
struct unsynced *remember_write(const char *path, int64_t offset, int64_t length);
struct unsynced *remember_name(enum change what, const char *path, const char *old_path);
long settle(struct unsynced *entry, long raw);
/* Returns how many of the file's links exist only so that a power cut can bring back a name. */
unsigned saved_links(uint64_t inode);
/* Makes the data of one file durable, or all of the node's changes of names. */
void commit_data(uint64_t inode);
void commit_names(void);
/* Undoes the node's unsynced changes, except for the first `keep` sectors. Returns their number. */
int drop_unsynced(int node, int64_t keep);

/* ---- faults.c ---- */

/* Returns the node with this name, which is created if necessary. */
int node_named(const char *name);
/* Reads the variables SIMULATION_FAULT and SIMULATION_POINTS. */
void arm_own_fault(void);
/* Whether anybody looks at this process's fault points. */
bool is_watched(void);
/* Passes a fault point, at which a fault may fire. */
void point(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Like suffers() for the caller's node, and counts that the fault has had an effect. */
bool is_hit_by(enum fault_kind kind);

#endif
