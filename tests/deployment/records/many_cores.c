/* A preloaded library with which a program sees eight cores. */
#include <sched.h>

__attribute__((visibility("default"))) int sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
    (void)pid;
    CPU_ZERO_S(size, set);
    for (size_t core = 0; core < 8; core++)
        CPU_SET_S(core, size, set);
    return 0;
}
