/* Answers each line "QUESTION PATH" of gramine_answers.py with a number, "ok" or an errno's name.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { FAILED = -1, DONE = -2, MUCH = 16 << 20 };

static const char *path;
static struct stat st;
static ino_t noted;

static long done(long result) { return result < 0 ? FAILED : DONE; }
static int opened(void) { return open(path, O_RDWR | O_CLOEXEC); }
static void *mapped(void)
{
    return mmap(NULL, MUCH, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

static long size(void) { return stat(path, &st) ? FAILED : st.st_size; }
static long times(void) { return stat(path, &st) ? FAILED : st.st_mtime | st.st_ctime; }
static long is_link(void) { return lstat(path, &st) ? FAILED : S_ISLNK(st.st_mode); }
static long same_inode(void)
{
    return fstat(open(path, O_RDONLY | O_CLOEXEC), &st) ? FAILED : st.st_ino == noted;
}
static long can_access(void) { return done(access(path, F_OK)); }
static long create(void) { return done(open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)); }
static long ofd_lock(void) { return done(fcntl(opened(), F_OFD_SETLK, &(struct flock){0})); }
static long whole_lock(void) { return done(flock(opened(), LOCK_EX)); }
static long hard_link(void) { return done(link(path, "other")); }
static long lock_much(void) { return done(mlock(mapped(), MUCH)); }
static long no_dump(void) { return done(madvise(mapped(), MUCH, MADV_DONTDUMP)); }
static long dumpable(void) { return done(prctl(PR_GET_DUMPABLE, 0, 0, 0, 0)); }
static long signals(void) { return done(signalfd(-1, &(sigset_t){0}, 0)); }
static long inotify(void) { return done(inotify_init1(IN_CLOEXEC)); }
static long usage(void) { return done(getrusage(RUSAGE_SELF, &(struct rusage){0})); }

static long note_inode(void)
{
    const long result = done(stat(path, &st));
    noted = st.st_ino;
    return result;
}

static long read_some(void)
{
    char bytes[64];
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? FAILED : read(fd, bytes, sizeof(bytes));
}

static long replace(void)
{
    const int fd = open("own", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return write(fd, "four", 4) != 4 ? FAILED : done(rename("own", path));
}

static long rename_new(void)
{
    return done(syscall(SYS_renameat2, AT_FDCWD, path, AT_FDCWD, "other", RENAME_NOREPLACE));
}

static long punch(void)
{
    return done(fallocate(opened(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 1));
}

static long list(void)
{
    DIR *dir = opendir(path);
    return dir && readdir(dir) ? done(closedir(dir)) : FAILED;
}

static long blocks(void)
{
    struct statfs fs;
    return statfs(path, &fs) ? FAILED : (long)fs.f_blocks;
}

static long lockable(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_MEMLOCK, &limit) ? FAILED : (long)limit.rlim_cur;
}

static const struct {
    const char *name;
    long (*answer)(void);
} questions[] = {
    {"size", size},
    {"time", times},
    {"is-link", is_link},
    {"note-inode", note_inode},
    {"same-inode", same_inode},
    {"access", can_access},
    {"create", create},
    {"read", read_some},
    {"replace", replace},
    {"list", list},
    {"ofd-lock", ofd_lock},
    {"flock", whole_lock},
    {"link", hard_link},
    {"rename-new", rename_new},
    {"punch", punch},
    {"blocks", blocks},
    {"lockable", lockable},
    {"lock-much", lock_much},
    {"no-dump", no_dump},
    {"prctl", dumpable},
    {"signalfd", signals},
    {"inotify", inotify},
    {"usage", usage},
};

int main(void)
{
    char question[64], name[64];
    path = name;
    while (scanf("%63s %63s", question, name) == 2) {
        long result = FAILED;
        errno = ENOMSG;
        for (size_t i = 0; i < sizeof(questions) / sizeof(*questions); i++)
            if (strcmp(questions[i].name, question) == 0)
                result = questions[i].answer();
        if (result >= 0)
            printf("%ld\n", result);
        else
            puts(result == DONE ? "ok" : strerrorname_np(errno));
        (void)fflush(stdout);
    }
    path = NULL;
    return 0;
}
