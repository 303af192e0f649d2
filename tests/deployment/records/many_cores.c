/* A preloaded library with which a program sees eight cores, and room to lock 12 MiB. */
#include <sched.h>
#include <stddef.h>
#include <sys/resource.h>

__attribute__((visibility("default"))) int sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
    (void)pid;
    CPU_ZERO_S(size, set);
    for (size_t core = 0; core < 8; core++)
        CPU_SET_S(core, size, set);
    return 0;
}

__attribute__((visibility("default"))) int getrlimit(__rlimit_resource_t resource,
                                                     struct rlimit *limit)
{
    *limit = (struct rlimit){12 << 20, 12 << 20};
    return resource == RLIMIT_MEMLOCK ? 0 : prlimit(0, resource, NULL, limit);
}
