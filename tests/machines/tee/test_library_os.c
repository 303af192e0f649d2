/* Locks, new files, stamps and disk figures where the calls that Gramine lacks fail. The linker
 * replaces those calls by doubles; Gramine itself does not run here. */
#include "test.h"
#include "daemons/common/daemon.h"
#include "platform/lock.h"
#include "platform/platform.h"
#include "platform/stamp.h"
#include "platform/trust/trust.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)
#define MISSING(name)                                                                              \
    int __wrap_##name(void);                                                                       \
    int __wrap_##name(void)                                                                        \
    {                                                                                              \
        errno = ENOSYS;                                                                            \
        return -1;                                                                                 \
    }
MISSING(flock)
MISSING(link)
MISSING(prctl)
MISSING(renameat2)

/* It is slow, so that another thread has time to find the name still free. */
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to)
{
    usleep(50000);
    return __real_rename(from, to);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

#define TEMPLATE "/tmp/pleiad-test.XXXXXX"

static int reopen(const char *path) { return open(path, O_RDONLY | O_CLOEXEC); }

TEST(a_lock_excludes_other_descriptors_until_its_own_is_closed)
{
    char path[] = TEMPLATE;
    char other_path[] = TEMPLATE;
    const int first = mkstemp(path);
    const int other PL_CLEANUP(pl_fd_cleanup) = mkstemp(other_path);
    const int second PL_CLEANUP(pl_fd_cleanup) = reopen(path);
    CHECK(pl_lock_file(first) == 0);
    CHECK(pl_lock_file(first) == 0);
    CHECK(pl_lock_file(second) == EWOULDBLOCK);
    CHECK(pl_lock_file(other) == 0);
    close(reopen(path));
    CHECK(pl_lock_file(second) == EWOULDBLOCK);
    close(first);
    const int reused PL_CLEANUP(pl_fd_cleanup) = reopen(path);
    CHECK(reused == first);
    CHECK(pl_lock_file(second) == 0);
    CHECK(pl_lock_file(reused) == EWOULDBLOCK);
    CHECK(unlink(path) == 0 && unlink(other_path) == 0);
}

static void *write_new(void *path)
{
    return pl_file_write(path, PL_LIT("text"), 0600, PL_FILE_NEW) == PL_OK ? path : NULL;
}

TEST(only_one_of_two_threads_creates_a_new_file)
{
    char path[] = TEMPLATE;
    pthread_t thread;
    void *theirs = NULL;
    close(mkstemp(path));
    CHECK(unlink(path) == 0);
    NEED(CHECK(pthread_create(&thread, NULL, write_new, path) == 0));
    const void *ours = write_new(path);
    CHECK(pthread_join(thread, &theirs) == 0);
    CHECK(!ours != !theirs);
    CHECK(unlink(path) == 0);
}

TEST(a_stamp_follows_the_contents_and_no_time_is_trusted)
{
    char folder[] = TEMPLATE;
    char path[sizeof(folder) + 16];
    NEED(CHECK(mkdtemp(folder)));
    (void)snprintf(path, sizeof(path), "%s/pck_crl.der", folder);
    const uint64_t empty = pl_file_stamp(folder);
    CHECK(empty && !pl_file_stamp(path) && pl_file_is_absent(path));
    CHECK_OK(pl_file_write(path, PL_LIT("one"), 0600, PL_FILE_NEW));
    const uint64_t first = pl_file_stamp(path), collateral = pl_trust_mark(folder);
    CHECK(first && pl_file_stamp(folder) != empty && !pl_file_is_absent(path));
    CHECK_OK(pl_file_write(path, PL_LIT("two"), 0600, PL_FILE_REPLACE));
    CHECK(pl_file_stamp(path) != first && pl_trust_mark(folder) != collateral);
    CHECK_OK(pl_file_write(path, PL_LIT("one"), 0600, PL_FILE_REPLACE));
    CHECK(pl_file_stamp(path) == first && pl_trust_mark(folder) == collateral);
    CHECK(!pl_file_stamp_before(path, INT64_MAX) && !pl_file_written_before(path, INT64_MAX));
    CHECK(unlink(path) == 0 && rmdir(folder) == 0);
}

TEST(a_stamp_covers_the_end_of_a_long_file)
{
    static uint8_t contents[100000];
    char path[] = TEMPLATE;
    close(mkstemp(path));
    CHECK_OK(pl_file_write(path, PL_ARR(contents), 0600, PL_FILE_REPLACE));
    const uint64_t before = pl_file_stamp(path);
    contents[sizeof(contents) - 1] = 1;
    CHECK_OK(pl_file_write(path, PL_ARR(contents), 0600, PL_FILE_REPLACE));
    CHECK(before && pl_file_stamp(path) != before);
    CHECK(unlink(path) == 0);
}

TEST(made_up_disk_figures_are_not_published)
{
    struct pl_disk_space disk;
    CHECK(!pl_disk_space(&disk, "/"));
}

TEST_MAIN()
