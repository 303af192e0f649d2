/* Makes process numbers, ports and paths the same in every run. */
#include "launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { SIMULATIONS_PER_PROCESSOR = 64 };

void fail(int status, const char *step)
{
    fprintf(stderr, "simulate: %s: %m\n", step);
    _exit(status);
}

static void require(bool has_worked, const char *step)
{
    if (!has_worked)
        fail(NO_NAMESPACES, step);
}

/* The name of an abstract socket is free again when its process ends. */
static bool claim(int fd, size_t processor, int place)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "pleiad-simulation-%zu-%d", processor,
             place);
    return bind(fd, (struct sockaddr *)&name, sizeof(name)) == 0;
}

/* Only one thread runs at a time, and handing over is much cheaper on one processor. */
void take_processor(void)
{
    cpu_set_t allowed, one;
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (sched_getaffinity(0, sizeof(allowed), &allowed) != 0)
        fail(BROKEN, "cannot read the set of processors");
    size_t chosen = (size_t)sched_getcpu();
    for (size_t i = 0; i < SIMULATIONS_PER_PROCESSOR * (size_t)CPU_SETSIZE; i++) {
        const size_t processor = (chosen + i) % CPU_SETSIZE;
        if (CPU_ISSET(processor, &allowed) && claim(fd, processor, (int)(i / CPU_SETSIZE))) {
            chosen = processor;
            break;
        }
    }
    CPU_ZERO(&one);
    CPU_SET(chosen, &one);
    if (sched_setaffinity(0, sizeof(one), &one) != 0)
        fail(BROKEN, "cannot choose a processor");
    /* A woken thread lets its waker fall asleep first. A short slice keeps that quick on a busy
     * machine. The structure is that of sched_setattr(2). */
    const struct {
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice, priority;
        uint64_t slice, deadline, period;
    } attributes = {sizeof(attributes), SCHED_BATCH, 0, nice(0), 0, 100 * US, 0, 0};
    RAW(sched_setattr, 0, &attributes);
}

static void write_setting(const char *path, const char *text)
{
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    require(fd >= 0 && write(fd, text, strlen(text)) > 0, path);
    close(fd);
}

/* An ordinary user keeps their own ids, and may mount things until they execute a program. */
static void make_user_namespace(void)
{
    char user[32], group[32];
    snprintf(user, sizeof(user), "%u %u 1", geteuid(), geteuid());
    snprintf(group, sizeof(group), "%u %u 1", getegid(), getegid());
    require(unshare(CLONE_NEWUSER) == 0, "cannot create a user namespace");
    write_setting("/proc/self/setgroups", "deny");
    write_setting("/proc/self/uid_map", user);
    write_setting("/proc/self/gid_map", group);
}

void make_namespaces(void)
{
    const int kinds = CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS;
    if (unshare(kinds) != 0) {
        make_user_namespace();
        require(unshare(kinds) == 0, "cannot create namespaces");
    }
    require(personality(ADDR_NO_RANDOMIZE) != -1, "cannot fix the addresses of memory");
    require(sethostname("simulation", strlen("simulation")) == 0, "cannot set the host's name");
    /* No packet uses the interface, but getaddrinfo() looks whether it has an address. */
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    require(ioctl(fd, SIOCSIFFLAGS, &(struct ifreq){.ifr_name = "lo", .ifr_flags = IFF_UP}) == 0,
            "cannot start the loopback interface");
    close(fd);
}

void mount_disk(const struct binding *bindings)
{
    int folders[BINDINGS_MAX];
    char from[64], to[PATH_BYTES];
    struct stat st;
    for (int i = 0; bindings[i].folder;
         i++) /* they may be below DISK, which is about to be hidden */
        if ((folders[i] = open(bindings[i].folder, O_PATH | O_DIRECTORY)) < 0)
            fail(BROKEN, bindings[i].folder);
    require(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0, "cannot make mounts private");
    require(mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0,
            "cannot mount /proc");
    require(mount("tmpfs", DISK, "tmpfs", MS_NOATIME, "mode=755,huge=within_size") == 0 ||
                mount("tmpfs", DISK, "tmpfs", MS_NOATIME, "mode=755") == 0,
            "cannot mount " DISK);
    require(mkdir(DISK "/t", 0755) == 0 && mkdir(DISK "/home", 0700) == 0 &&
                mkdir(DISK "/unsynced", 0700) == 0 && stat(DISK, &st) == 0,
            "cannot create folders in " DISK);
    world->device = st.st_dev;
    world->real_start_s = st.st_mtime - 1;
    for (int i = 0; bindings[i].folder; i++) {
        snprintf(from, sizeof(from), "/proc/self/fd/%d", folders[i]);
        snprintf(to, sizeof(to), DISK "/%s", bindings[i].name);
        require(mkdir(to, 0755) == 0 && mount(from, to, NULL, MS_BIND | MS_REC, NULL) == 0, to);
        close(folders[i]);
    }
}

static const struct binding *binding_at(const char *text, const struct binding *bindings)
{
    for (; bindings->folder; bindings++) {
        const size_t n = strlen(bindings->folder);
        if (strncmp(text, bindings->folder, n) == 0 && (!text[n] || strchr("/: ", text[n])))
            return bindings;
    }
    return NULL;
}

char *rebind(const char *text, const struct binding *bindings)
{
    char *copy = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&copy, &size);
    if (!out)
        fail(BROKEN, "cannot copy an argument");
    for (const char *at = text; *at;) {
        const bool begins_path = at == text || strchr("=: ", at[-1]);
        const struct binding *binding = begins_path ? binding_at(at, bindings) : NULL;
        if (binding)
            fprintf(out, DISK "/%s", binding->name);
        else
            fputc(*at, out);
        at += binding ? strlen(binding->folder) : 1;
    }
    fclose(out);
    return copy;
}
