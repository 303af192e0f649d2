/* What the command line reads besides keys and documents: its arguments, shares as text,
 * signatures, the state of a boot, a log's tiles, and small files of its folders. The first byte
 * selects the parser. The last three read named files. */
#include "folder_readers.h"
#include "named_files.h"

#include "platform/input/input.h"
#include "platform/platform.h"
#include "platform/tlog/tlog.h"
#include "tools/boot/predict.h"
#include "tools/boot/root.h"
#include "tools/dev/dev.h"
#include "tools/share_text.h"

#include <spawn.h>
#include <unistd.h>

#define ROOT  "/dev/null" /* nothing exists below it */
#define ENTRY ROOT "/loader/entries/entry.conf"

enum { WORDS_MAX = 80, LEAVES_MAX = 4096 };

static struct pl_crypto *crypto;

/* ---- The rest of the program ----------------------------------------------------------------- */

bool tool_exists(const char *path) { return named_file(path).p != NULL; }

pl_err tool_read(struct pl_wr *out, const char *path, size_t max)
{
    *out = pl_wr_heap(max + 1);
    PL_TRY(pl_file_read(out, path, max));
    pl_wr_u8(out, 0);
    out->n--;
    return pl_wr_end(out);
}

/* A missing command sends its help to standard error, and the target must keep its own output. */
int __wrap_dup2(int from, int to);
int __wrap_dup2(int from, int to)
{
    (void)from;
    return to;
}

void tool_help_nouns(bool all) { (void)all; }
void tool_help(const struct tool_noun *noun, const struct tool_cmd *cmd) { (void)noun, (void)cmd; }

pl_err tool_dev_about(struct dev *d, const char *what, pl_err e)
{
    (void)d, (void)what;
    return e;
}

pl_err tool_vault_of(struct tool_vault *out, const struct pl_place *place)
{
    *out = (struct tool_vault){0};
    pl_hex(out->id, PL_ARR(place->vault_id));
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_input_read_bytes, (struct pl_wr * out, const char *path, size_t max))
{
    *out = pl_wr_heap(max);
    return pl_file_read(out, path, max);
}

/* ---- Arguments ------------------------------------------------------------------------------- */

static const struct tool_opt options[] = {
    {.name = "key", .letter = 'k', .arg = TOOL_TEXT, .required = true, .unless = "file"},
    {.name = "all", .letter = 'a', .arg = TOOL_FLAG},
    {.name = "file", .arg = TOOL_FILE, .repeats = true},
    {.name = "count", .letter = 'n', .arg = TOOL_NUMBER, .min = 1, .max = 1000},
    {.name = "wait", .arg = TOOL_NUMBER, .meta = "SECONDS", .max = UINT64_MAX},
    {.name = "days", .arg = TOOL_NUMBER, .max = 3650},
    {.name = "hours", .arg = TOOL_NUMBER, .max = UINT64_MAX},
    {.name = "minutes", .arg = TOOL_NUMBER, .max = UINT64_MAX},
    {.name = "delay", .arg = TOOL_NUMBER, .meta = "MS", .max = UINT64_MAX},
    {.name = "note", .arg = TOOL_TEXT},
    {.name = "type", .arg = TOOL_CHOICE, .choices = "one,two"},
    {.name = "at", .arg = TOOL_TIME},
    {.name = "digest", .arg = TOOL_TEXT, .meta = "HEX"},
    {.name = "vault", .arg = TOOL_TEXT, .meta = "ID"},
    {0},
};
static const struct tool_cmd verbs[] = {
    {.verb = "verb", .min_args = 1, .max_args = 3, .opts = options}, {0}};
static const struct tool_cmd alone[] = {{.verb = "", .max_args = 1, .opts = options}, {0}};
const struct tool_noun tool_nouns[] = {{"noun", "", verbs}, {"alone", "", alone}, {0}};

/* One word on each line. A value that was accepted can be read, and is within its limits. */
static void read_arguments(struct pl_span in)
{
    static struct tool t;
    char *text = fuzz_string(in), *rest = text, *argv[WORDS_MAX + 1] = {text};
    int argc = 1;
    while (rest && argc < WORDS_MAX)
        argv[argc++] = strsep(&rest, "\n");
    t = (struct tool){0};
    if (strcmp(argv[1], "--version") != 0 && tool_parse(&t, argc, argv) < 0) {
        const char *type = tool_text(&t, "type");
        FUZZ_CHECK(tool_text(&t, "key") || tool_flag(&t, "all") || tool_nth(&t, "file", 0));
        FUZZ_CHECK(tool_number(&t, "count", 1) - 1 < 1000 && tool_number(&t, "days", 0) <= 3650);
        FUZZ_CHECK(!type || strcmp(type, "one") == 0 || strcmp(type, "two") == 0);
        FUZZ_CHECK(t.n_args <= t.cmd->max_args && !t.args[t.n_args]);
        (void)tool_number(&t, "wait", 0);
        (void)tool_time(&t, "at", 0);
    }
    free(text);
}

/* ---- Shares ---------------------------------------------------------------------------------- */

static void read_share(struct pl_span in)
{
    char *copy = fuzz_string(in);
    struct pl_wr file = pl_wr_fixed(copy, in.n);
    struct pl_share share;
    file.n = in.n;
    (void)tool_share_describe(in);
    tool_share_decode(&file);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&file), in) || memcmp(copy, "PLSHARE1", 8) == 0);
    file.n = 0;
    pl_wr_bytes(&file, in);
    if (tool_share_parse_vault(&share, &file) == PL_OK)
        FUZZ_CHECK(share.x != 0 && share.y.n >= 1 && share.y.n < in.n);
    else
        FUZZ_CHECK(pl_span_eq(pl_wr_span(&file), in));
    free(copy);
}

/* ---- The next boot --------------------------------------------------------------------------- */

/* No program is started, but the file `bootctl` is read as its output. */
FUZZ_DOUBLE(int, posix_spawnp,
            (pid_t * pid, const char *file, const posix_spawn_file_actions_t *actions,
             const posix_spawnattr_t *attributes, char *const *argv, char *const *environment))
{
    (void)pid, (void)actions, (void)attributes, (void)argv, (void)environment;
    FUZZ_CHECK(strcmp(file, "bootctl") == 0);
    return ENOENT;
}

static bool predicting;

FILE *__real_fdopen(int fd, const char *mode);
FUZZ_DOUBLE(FILE *, fdopen, (int fd, const char *mode))
{
    if (!predicting)
        return __real_fdopen(fd, mode);
    const struct pl_span output = named_file("bootctl");
    FILE *list = output.n ? fmemopen((void *)(uintptr_t)output.p, output.n, "r") : NULL;
    if (list)
        close(fd);
    return list;
}

char *__real_realpath(const char *path, char *out);
FUZZ_DOUBLE(char *, realpath, (const char *path, char *out))
{
    return strcmp(path, ENTRY) == 0 ? memcpy(out, ENTRY, sizeof(ENTRY))
                                    : __real_realpath(path, out);
}

static void read_boot(struct pl_span in)
{
    struct boot_images images = {0};
    struct boot_prediction p = {.crypto = crypto, .root = ROOT, .status = -1, .images = &images};
    char path[PATH_MAX] = "";
    named_files = in;
    predicting = true;
    if (boot_events_read(&p, "log") < 0) {
        (void)boot_systemd_boot_version(&p);
        if (boot_check_loaders(&p) < 0 && boot_find_default(&p, path) < 0)
            FUZZ_CHECK(strncmp(path, ROOT "/", strlen(ROOT "/")) == 0);
        if (boot_predict_files(&p, ENTRY) < 0)
            FUZZ_CHECK(images.kernel.given && images.initrd.given && images.cmdline.given);
    }
    predicting = false;
    pl_wr_free(&p.log);
    free(p.event);
}

/* No device exists, so no root may pass. */
static void read_mounts(struct pl_span in)
{
    static struct boot_stack stack = {.system = ROOT};
    named_files = in;
    if (boot_opened_read(&stack.opened, ROOT) == PL_OK)
        FUZZ_CHECK(stack.opened.n <= BOOT_DISKS_MAX && !(stack.opened.ended && stack.opened.n));
    FUZZ_CHECK(!boot_cmdline_has(ROOT, "quiet") || pl_span_contains(in, "quiet"));
    FUZZ_CHECK(!boot_stack_mounts(&stack, "/") && !boot_stack_mounts(&stack, "/sysroot"));
}

/* ---- A log ----------------------------------------------------------------------------------- */

/* The file `head` has the size as be16, and the root. A log that verifies gives that root by its
 * tiles too. */
static void read_log(struct pl_span in)
{
    struct pl_log_walk walk = {.c = crypto};
    struct pl_log_hashes hashes;
    struct pl_hash root;
    named_files = in;
    struct pl_rd head = pl_rd(named_file("head"));
    walk.head.size = pl_rd_be16(&head) % LEAVES_MAX;
    pl_rd_copy(&head, walk.head.root.v, sizeof(walk.head.root.v));
    FUZZ_CHECK(pl_log_files_open(&walk.files, crypto, ROOT, 0, 0) == PL_OK);
    const struct pl_tiles tiles = pl_log_hashes(&hashes, walk.files, walk.head.size);
    const pl_err e = pl_tree_root(crypto, &root, &tiles, walk.head.size);
    if (pl_log_verify(&walk) == PL_OK)
        FUZZ_CHECK(e == PL_OK && pl_hash_eq(&root, &walk.head.root));
    pl_log_hashes_free(&hashes);
    pl_log_files_close(walk.files);
}

/* ---- Small files of a folder ----------------------------------------------------------------- */

static void read_folder(struct pl_span in)
{
    static struct dev d;
    named_files = in;
    d = (struct dev){0};
    fuzz_read_positions();
    if (tool_dev_members_read(&d) == PL_OK)
        FUZZ_CHECK(d.n <= TOOL_VAULTS_MAX && tool_dev_members(&d) <= d.n);
    if (tool_dev_tees_read(&d) == PL_OK)
        for (size_t i = 0; i <= TOOL_DEV_VAULTS_MAX; i++)
            FUZZ_CHECK(d.tee[i] < PL_SIM_TEES);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'a', read_arguments}, {'s', read_share},  {'b', read_boot},           {'m', read_mounts},
        {'l', read_log},       {'f', read_folder}, {'j', fuzz_read_signature}, {0}};
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    return fuzz_one_of(parsers, data, size);
}
