#include "platform/memory_limit.h"
#include "platform/platform.h"
#include "platform/swap.h"

#include <errno.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

static bool tolerates_limit;

void pl_locked_tolerate_limit(void) { tolerates_limit = true; }

static size_t page(void)
{
    long n = sysconf(_SC_PAGESIZE);
    PL_ASSERT(n > 0);
    return (size_t)n;
}

/* Gramine has neither advice. It writes no core dumps; a forked child keeps a copy, in an enclave
 * of the same measurement. */
static bool advise(uint8_t *base, size_t size, int advice)
{
    return madvise(base, size, advice) == 0 || (errno == ENOSYS && pl_library_os());
}

/* Gramine reports a limit of 64 KiB, although its mlock always succeeds. */
unsigned pl_threads_fitting(unsigned cores_each, size_t locked_bytes_each)
{
    struct rlimit locked;
    cpu_set_t cores;
    if (sched_getaffinity(0, sizeof(cores), &cores) != 0 || getrlimit(RLIMIT_MEMLOCK, &locked) != 0)
        return 0;
    const unsigned n = (unsigned)CPU_COUNT(&cores) / cores_each;
    const rlim_t fitting = locked.rlim_cur / locked_bytes_each;
    return pl_library_os() || n < fitting ? n : (unsigned)fitting;
}

/* mlock fails with EPERM if the limit is 0. Swap can be turned on at any time, so each failure
 * examines it. */
static bool lock(uint8_t *base, size_t size)
{
    if (mlock(base, size) == 0)
        return true;
    return tolerates_limit && (errno == ENOMEM || errno == EPERM) && !pl_swap_is_exposed("");
}

/* The part between the guard pages: usable, locked, private to this process and its running. */
static bool prepare(uint8_t *base, size_t size)
{
    return mprotect(base, size, PROT_READ | PROT_WRITE) == 0 && lock(base, size) &&
           advise(base, size, MADV_DONTDUMP) && advise(base, size, MADV_WIPEONFORK);
}

pl_err pl_locked_map(struct pl_locked *out, size_t size)
{
    *out = (struct pl_locked){0};
    PL_REQUIRE(size > 0 && size <= PL_LOCKED_MAX, LOCKED_SIZE);
    size_t guard = page(), inner = (size + guard - 1) / guard * guard;
    uint8_t *map = mmap(NULL, inner + 2 * guard, PROT_NONE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    PL_REQUIRE(map != MAP_FAILED, NO_MEMORY);
    if (!prepare(map + guard, inner)) {
        munmap(map, inner + 2 * guard);
        return PL_FAIL(MEMLOCK);
    }
    *out = (struct pl_locked){map + guard, inner};
    return PL_OK;
}

struct pl_arena pl_locked_arena(const struct pl_locked *m) { return pl_arena(m->base, m->size); }

void pl_locked_unmap(struct pl_locked *m)
{
    if (!m || !m->base)
        return;
    pl_wipe(m->base, m->size);
    munmap(m->base - page(), m->size + 2 * page());
    *m = (struct pl_locked){0};
}
