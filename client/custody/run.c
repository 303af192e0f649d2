/* What the keys of one command share: the vaults' status, the folder's files, and threads. */
#include "client/custody/custody.h"
#include "client/inventory/health.h"
#include "client/split.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { JOBS = 32, JOBS_MAX = 256, TEMPORARY_DIGITS = 16, ID_DIGITS = 8, TEMPORARY_S = 60 };

static void close_dir(DIR **dir)
{
    if (*dir)
        closedir(*dir);
}

void pl_run_begin(struct pl_run *out, struct pl_hsm *hsm)
{
    pl_hsm_refresh(hsm);
    pl_hsm_lock(hsm);
    *out = (struct pl_run){.hsm = hsm,
                           .anchor = hsm->anchor,
                           .place = hsm->place,
                           .places = hsm->places,
                           .lock = PTHREAD_MUTEX_INITIALIZER};
    pl_hsm_unlock(hsm, PL_OK);
}

void pl_run_end(struct pl_run *run)
{
    for (size_t i = 0; i < run->files; i++)
        free(run->file[i]);
    free((void *)run->file);
    free(run->vault);
    free(run->claims);
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

size_t pl_run_find(const struct pl_run *run, const uint8_t vault_id[static PL_ID_BYTES])
{
    size_t i = 0;
    while (i < run->places && memcmp(run->place[i].vault_id, vault_id, PL_ID_BYTES) != 0)
        i++;
    return i;
}

static void free_selves(struct pl_vault_self **s) { free(*s); }

static pl_err probe(struct pl_run *run)
{
    if (!run->claims)
        run->claims = calloc(run->places + 1, sizeof(*run->claims));
    struct pl_vault_self *self PL_CLEANUP(free_selves) = calloc(run->places + 1, sizeof(*self));
    struct pl_round status PL_CLEANUP(pl_round_free) = {.vaults = pl_first_vaults(run->places),
                                                        .path = "/v1/status",
                                                        .as = PL_AS_OWNER,
                                                        .claims = run->claims,
                                                        .self = self,
                                                        .deadline_ms = pl_round_ms(run->hsm, 0)};
    PL_REQUIRE(run->claims && self, NO_MEMORY);
    PL_TRY(pl_round_get(&status, run->hsm, run->place, run->places));
    run->vault = calloc(run->places + 1, sizeof(*run->vault));
    PL_REQUIRE(run->vault, NO_MEMORY);
    for (size_t i = 0; i < run->places; i++) {
        struct pl_health_vault v = {0};
        const pl_err e = pl_vault_take_status(&v, status.answer[i]);
        run->vault[i].refusal = e == PL_OK ? NULL : e;
        memcpy(run->vault[i].operator_id, self[i].operator_id, sizeof(self[i].operator_id));
        run->vault[i].answered = status.answer[i]->error == PL_OK;
        snprintf(run->vault[i].detail, PL_DETAIL_SIZE, "%s",
                 pl_hsm_result_detail(status.answer[i]));
    }
    return PL_OK;
}

pl_err pl_run_probe(struct pl_run *run)
{
    pthread_mutex_lock(&run->lock);
    const pl_err e = run->vault ? PL_OK : probe(run);
    pthread_mutex_unlock(&run->lock);
    return e;
}

/* ---- Files ----------------------------------------------------------------------------------- */

/* The length of the name without `before` and that many hex digits at its end; 0 if it has none. */
static size_t without_id(const char *name, const char *before, size_t digits)
{
    const size_t n = strlen(name), tail = strlen(before) + digits;
    const bool has = n > tail && strncmp(name + n - tail, before, tail - digits) == 0 &&
                     strspn(name + n - digits, "0123456789abcdef") == digits;
    return has ? n - tail : 0;
}

static size_t without_former(const char *name)
{
    return without_id(name, ".removed-", ID_DIGITS) + without_id(name, ".retired-", ID_DIGITS) +
           without_id(name, ".claimed-", ID_DIGITS);
}

bool pl_is_claimed_file(const char *path) { return without_id(path, ".claimed-", ID_DIGITS) > 0; }

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* `folder` is empty or ends with a slash. A folder that cannot be listed has no such files. */
static pl_err scan(struct pl_run *run, const char *folder)
{
    DIR *dir PL_CLEANUP(close_dir) = opendir(*folder ? folder : ".");
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        if (!without_former(entry->d_name) && !without_id(entry->d_name, ".", TEMPORARY_DIGITS))
            continue;
        char **more = (char **)reallocarray((void *)run->file, run->files + 1, sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        run->file = more;
        PL_REQUIRE(asprintf(&more[run->files], "%s%s", folder, entry->d_name) > 0, NO_MEMORY);
        run->files++;
    }
    if (run->files)
        qsort((void *)run->file, run->files, sizeof(*run->file), by_text);
    return PL_OK;
}

static pl_err list_files(struct pl_run *run, const char *descriptor, pl_run_file_fn *found,
                         void *arg)
{
    const size_t n = strlen(descriptor);
    size_t low = 0;
    for (size_t high = run->files; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(run->file[middle], descriptor) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < run->files && strncmp(run->file[low], descriptor, n) == 0; low++) {
        const char *path = run->file[low];
        const bool temporary = !without_former(path);
        /* The name of another key may begin with this descriptor's name. */
        const bool ours =
            temporary ? path[n] == '.' && !strstr(path + n, ".key.") : without_former(path) == n;
        if (ours && pl_file_there(path))
            PL_TRY(found(arg, path, temporary));
    }
    return PL_OK;
}

pl_err pl_run_files(struct pl_run *run, const char *descriptor, pl_run_file_fn *found, void *arg)
{
    struct pl_run own PL_CLEANUP(pl_run_end) = {0};
    char folder[PL_HSM_PATH_SIZE];
    const char *slash = strrchr(descriptor, '/');
    snprintf(folder, sizeof(folder), "%.*s", slash ? (int)(slash + 1 - descriptor) : 0, descriptor);
    const size_t n = run->scanned ? strlen(run->hsm->folder) : 0;
    if (n && strncmp(folder, run->hsm->folder, n) == 0 && strcmp(folder + n, "/keys/") == 0)
        return list_files(run, descriptor, found, arg);
    PL_TRY(scan(&own, folder));
    return list_files(&own, descriptor, found, arg);
}

void pl_run_remove_temporary(const struct pl_run *run)
{
    struct stat st;
    for (size_t i = 0; i < run->files; i++)
        if (!without_former(run->file[i]) && strstr(strrchr(run->file[i], '/'), ".key.") &&
            lstat(run->file[i], &st) == 0 && time(NULL) - st.st_mtime > TEMPORARY_S)
            unlink(run->file[i]);
}

static void note_blob(struct pl_run *run, const char *folder, const char *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    const char *dot = strrchr(file, '.');
    if (!dot || strcmp(dot, ".key") != 0 || pl_hsm_join(path, folder, file) != PL_OK ||
        pl_file_read(&text, path, PL_DESCRIPTOR_MAX) != PL_OK ||
        pl_descriptor_read(&d, NULL, pl_wr_span(&text)) != PL_OK || d.type != PL_KEY_WRAPPED_BLOB)
        return;
    const size_t i = pl_run_find(run, d.m.vaults.v->vault_id);
    if (i < run->places)
        run->blobs |= UINT64_C(1) << i;
}

bool pl_run_has_blob(struct pl_run *run, const uint8_t vault_id[static PL_ID_BYTES])
{
    char folder[PL_HSM_PATH_SIZE];
    const size_t i = pl_run_find(run, vault_id);
    pthread_mutex_lock(&run->lock);
    const bool reads = !run->blobs_known && run->hsm->folder &&
                       pl_hsm_join(folder, run->hsm->folder, "/keys/") == PL_OK;
    DIR *dir PL_CLEANUP(close_dir) = reads ? opendir(folder) : NULL;
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        note_blob(run, folder, entry->d_name);
    run->blobs_known = true;
    const bool has = i < run->places && run->blobs >> i & 1;
    pthread_mutex_unlock(&run->lock);
    return has;
}

/* ---- Every key ------------------------------------------------------------------------------- */

struct batch {
    struct pl_each_key *each;
    pthread_mutex_t lock; /* guards what follows */
    FILE *names;          /* one on each line */
    pl_err stopped;       /* why no further key is started; PL_OK while they are */
};

/* The names go to an unlinked file: memory stays constant, and a directory cannot be read reliably
 * while its files are being replaced. */
static pl_err open_spool(struct batch *b)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, b->each->run->hsm->folder, "/names.XXXXXX"));
    int fd = mkstemp(path);
    if (fd >= 0)
        unlink(path);
    else /* the folder may be read-only */
        fd = memfd_create("names", MFD_CLOEXEC);
    b->names = fd >= 0 ? fdopen(fd, "w+") : NULL;
    if (fd >= 0 && !b->names)
        close(fd);
    return b->names ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", path);
}

static void spool_name(struct batch *b, int dir, char *file)
{
    char *dot = strrchr(file, '.');
    if (dot && b->each->with_pending &&
        (strcmp(dot, ".pending") == 0 || strcmp(dot, ".journal") == 0)) {
        *dot = '\0';
        dot = faccessat(dir, file, F_OK, 0) == 0 ? NULL : strrchr(file, '.');
    }
    if (!dot || strcmp(dot, ".key") != 0)
        return;
    *dot = '\0';
    if (pl_hsm_check_name(file) == PL_OK && fprintf(b->names, "%s\n", file) > 0)
        b->each->total++;
}

static pl_err list_names(struct batch *b)
{
    char path[PL_HSM_PATH_SIZE], file[sizeof(((struct dirent *)NULL)->d_name)];
    PL_TRY(pl_hsm_join(path, b->each->run->hsm->folder, "/keys/"));
    DIR *dir PL_CLEANUP(close_dir) = opendir(path);
    if (!dir)
        return errno == ENOENT ? PL_OK : pl_hsm_explain(pl_file_err(errno), "%s", path);
    errno = 0;
    for (const struct dirent *entry; (entry = readdir(dir)); errno = 0) {
        snprintf(file, sizeof(file), "%s", entry->d_name);
        spool_name(b, dirfd(dir), file);
    }
    PL_REQUIRE(!errno && !ferror(b->names) && fseek(b->names, 0, SEEK_SET) == 0, FILE_IO);
    b->each->run->scanned = true;
    return scan(b->each->run, path);
}

static bool take_name(struct batch *b, char out[static PL_HSM_NAME_MAX + 2], pl_err previous)
{
    pthread_mutex_lock(&b->lock);
    if (previous != PL_OK)
        b->stopped = previous;
    const bool taken = b->stopped == PL_OK && fgets(out, PL_HSM_NAME_MAX + 2, b->names);
    if (ferror(b->names))
        b->stopped = PL_FAIL(FILE_IO);
    pthread_mutex_unlock(&b->lock);
    if (taken)
        out[strcspn(out, "\n")] = '\0';
    return taken;
}

static void *work(void *arg)
{
    struct batch *b = arg;
    char name[PL_HSM_NAME_MAX + 2];
    for (pl_err e = PL_OK; take_name(b, name, e);)
        e = b->each->job(b->each, name);
    return NULL;
}

static pl_err run_batch(struct batch *b)
{
    const size_t jobs = b->each->jobs ? b->each->jobs : JOBS;
    pthread_t thread[JOBS_MAX];
    size_t started = 0;
    if (!b->each->run->hsm->folder || jobs > JOBS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "this needs a folder, and at most %d jobs",
                              JOBS_MAX);
    PL_TRY(open_spool(b));
    PL_TRY(list_names(b));
    while (started + 1 < jobs && started + 1 < b->each->total &&
           pthread_create(&thread[started], NULL, work, b) == 0)
        started++;
    work(b);
    while (started > 0)
        pthread_join(thread[--started], NULL);
    return pl_hsm_explain(b->stopped, "no further key was started; repeat the command");
}

pl_err pl_each_key_run(struct pl_each_key *each)
{
    struct batch b = {.each = each, .lock = PTHREAD_MUTEX_INITIALIZER, .stopped = PL_OK};
    const pl_err e = run_batch(&b);
    if (b.names)
        (void)fclose(b.names);
    return e;
}
