/* How a program joins the simulation, and the general functions that simulator_control.py calls. */
#include "preload.h"

#include <linux/futex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

enum { MISUSE = 125, STDIO_FUNCTIONS = 21, PAGE = 4096, GCRYCTL_DISABLE_HWF = 63 };

bool is_product;

void give_up(const char *what, const char *detail)
{
    char line[512];
    snprintf(line, sizeof(line), "simulate: %s: %s (%s)\n", program_invocation_short_name, what,
             detail);
    RAW(write, STDERR_FILENO, line, strlen(line));
    _exit(MISUSE);
}

/* After fork and exec, the process has the baton already. A child of posix_spawn tells its parent
 * that it has arrived, and waits. */
static void join(void)
{
    const long address = RAW(mmap, 0, sizeof(*world), PROT_READ | PROT_WRITE, MAP_SHARED, WORLD_FD);
    const int pid = (int)RAW(getpid, 0);
    if (address < 0)
        give_up("it is not in a simulation", "the launcher's descriptors are closed");
    world = (struct world *)address;
    if (!world->spawning && world->threads[world->holder].pid != pid)
        give_up("the scheduler did not start it", "system() and popen() are not simulated");
    me = &world->threads[world->spawning ? world->spawning - 1 : world->holder];
    if (world->spawning) {
        const uint64_t mask = block_signals();
        __atomic_store_n(&world->spawning, 0, __ATOMIC_SEQ_CST);
        RAW(futex, &world->spawning, FUTEX_WAKE, 1);
        await_baton();
        set_signals(mask);
    }
    me->tid = pid;
    for (struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t != me && t->pid == pid) /* exec has ended the other threads */
            t->is_live = false;
}

void attach(void)
{
    if (!world)
        join();
}

static ssize_t stdio_read(FILE *file, void *out, ssize_t n)
{
    return read(file->_fileno, out, (size_t)n);
}

static ssize_t stdio_write(FILE *file, const char *bytes, ssize_t n)
{
    ssize_t done = 0, step = 1;
    while (done < n && (step = write(file->_fileno, bytes + done, (size_t)(n - done))) > 0)
        done += step;
    if (done < n)
        file->_flags |= _IO_ERR_SEEN;
    if (file->_offset >= 0)
        file->_offset += done;
    return done;
}

/* stdio calls read and write inside the C library, where no preloaded symbol reaches. It finds them
 * through this table. */
static void redirect_stdio(void)
{
    void **table = dlsym(RTLD_NEXT, "_IO_file_jumps");
    const void *reader = dlsym(RTLD_NEXT, "_IO_file_read"),
               *writer = dlsym(RTLD_NEXT, "_IO_file_write");
    if (!table || !reader || !writer)
        give_up("this C library is not supported", "it lacks _IO_file_jumps");
    for (void **entry = table; entry < table + STDIO_FUNCTIONS; entry++)
        if (*entry == reader || *entry == writer) {
            RAW(mprotect, (uintptr_t)entry / PAGE * PAGE, PAGE, PROT_READ | PROT_WRITE);
            *entry = *entry == reader ? (void *)stdio_read : (void *)stdio_write;
        }
}

static void trace_start(int n, char **words)
{
    char line[1024] = "";
    for (int i = 1; i < n; i++)
        snprintf(line + strlen(line), sizeof(line) - strlen(line), "%s ", words[i]);
    trace(POINTS, "start", "%s", line);
}

__attribute__((constructor)) static void start(int n, char **words)
{
    const char *node = getenv("SIMULATION_NODE");
    attach();
    redirect_stdio();
    /* GnuPG would mix RDRAND and the time stamp counter into its random numbers. */
    int (*gcry_control)(int, ...) = dlsym(RTLD_DEFAULT, "gcry_control");
    if (gcry_control)
        gcry_control(GCRYCTL_DISABLE_HWF, "all", NULL);
    snprintf(me->program, sizeof(me->program), "%s", program_invocation_short_name);
    if (node && (me->node = node_named(node)) < 0)
        give_up("SIMULATION_NODE must name one node", node);
    is_product = strncmp(me->program, "pleiad", strlen("pleiad")) == 0;
    prepare_shortcuts();
    arm_own_fault();
    trace_start(n, words);
    wait_until(world->now + 2 * MS, "starts");
}

/* ---- What simulator_control.py and the tests call ---- */

EXPORT int64_t simulation_now(void);
EXPORT int64_t simulation_crashes(void);
EXPORT int64_t simulation_shortcuts(void);
EXPORT void simulation_note(const char *kind, const char *text);
EXPORT void simulation_reseed(uint64_t label);
EXPORT void simulation_skip(int64_t seconds);

EXPORT int64_t simulation_now(void) { return world->now; }

EXPORT int64_t simulation_crashes(void) { return (int64_t)world->crashes; }

EXPORT int64_t simulation_shortcuts(void) { return (int64_t)world->shortcuts; }

EXPORT void simulation_note(const char *kind, const char *text) { trace(EVENTS, kind, "%s", text); }

EXPORT void simulation_reseed(uint64_t label)
{
    me->dice = mix(mix(world->seed) + label);
    me->entropy = mix(me->dice + 1);
}

EXPORT void simulation_skip(int64_t seconds) { world->skipped += seconds * SEC; }
