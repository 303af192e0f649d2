/* pleiad share combine: Shamir alone, offline. A share is a file of its own; see shamir/shamir.h. */
#include "tools/tool.h"
#include "tools/share_text.h"
#include "platform/platform.h"
#include "shamir/shamir.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What the command holds. Everything secret is in locked memory, except the shares, which were
 * files; they are wiped when done. */
struct job {
    struct tool *t;
    struct pl_crypto *crypto;
    struct pl_locked locked;
    struct pl_arena arena;
    struct pl_wr files[PL_SHARES_MAX]; /* whole contents */
    unsigned n_files;
    /* The shares that are used, and for each file why it is not, or NULL */
    struct pl_share share[PL_SHARES_MAX];
    unsigned file_of[PL_SHARES_MAX], n_shares;
    const char *skipped[PL_SHARES_MAX];
};

static void job_end(struct job **j)
{
    if (!*j)
        return;
    for (unsigned i = 0; i < (*j)->n_files; i++)
        pl_wr_free(&(*j)->files[i]);
    pl_locked_unmap(&(*j)->locked);
    pl_crypto_free((*j)->crypto);
    free(*j);
    *j = NULL;
}

static pl_err job_start(struct job **out, struct tool *t, size_t secret_memory, unsigned files)
{
    struct job *j = *out = calloc(1, sizeof(*j));
    PL_REQUIRE(j, NO_MEMORY);
    j->t = t;
    for (; j->n_files < files; j->n_files++)
        j->files[j->n_files] = pl_wr_heap(TOOL_SHARE_TEXT_MAX);
    PL_TRY(pl_process_harden());
    PL_TRY(pl_locked_map(&j->locked, secret_memory));
    j->arena = pl_locked_arena(&j->locked);
    return pl_crypto_new(&j->crypto);
}

enum format { PLEIAD, PLAIN, VAULT };

/* The command line's files, parsed. */
struct parsed {
    struct pl_split split[PL_SHARES_MAX];
    struct pl_share share[PL_SHARES_MAX];
    pl_err why[PL_SHARES_MAX];
    const char *seen[PL_SHARES_MAX]; /* what a refused file looks like instead; may be NULL */
};

static pl_err parse_file(struct job *j, struct parsed *p, unsigned i, enum format format)
{
    const size_t most = format == PLAIN ? PL_SHARE_FILE_MAX : TOOL_SHARE_TEXT_MAX;
    PL_TRY(pl_file_read(&j->files[i], j->t->args[i], most));
    if (format == PLEIAD)
        tool_share_decode(&j->files[i]);
    PL_REQUIRE(format == VAULT || j->files[i].n <= PL_SHARE_FILE_MAX, FILE_SIZE);
    const struct pl_span bytes = pl_wr_span(&j->files[i]);
    pl_err e = format == VAULT   ? tool_share_parse_vault(&p->share[i], &j->files[i])
               : format == PLAIN ? pl_share_parse_plain(&p->share[i], bytes)
                                 : pl_share_parse(&p->split[i], &p->share[i], bytes);
    if (e != PL_OK && (pl_err_code(e) == PL_E_SHARE_FORMAT || pl_err_code(e) == PL_E_SHARE_FILE))
        p->seen[i] = tool_share_describe(bytes);
    return e;
}

static int fail_file(struct job *j, const struct parsed *p, unsigned i)
{
    return p->seen[i]
               ? tool_fail_with(j->t, j->t->args[i], p->why[i], "it looks like %s", p->seen[i])
               : tool_fail(j->t, j->t->args[i], p->why[i]);
}

/* Reports why file i does not fit the earlier ones and returns an exit code, or returns -1. */
static int check_pair(struct job *j, const struct pl_split *splits, const struct pl_share *shares,
                      unsigned i)
{
    const char *here = j->t->args[i], *first = j->t->args[0];
    if (memcmp(splits[i].id, splits[0].id, sizeof(splits[0].id)) != 0)
        return tool_fail_with(j->t, here, PL_FAIL(SHARE_SPLIT), "unlike %s", first);
    if (splits[i].k != splits[0].k || splits[i].n != splits[0].n)
        return tool_fail_with(j->t, here, PL_FAIL(SHARE_HEAD), "%u of %u here, %u of %u in %s",
                              splits[i].k, splits[i].n, splits[0].k, splits[0].n, first);
    if (shares[i].y.n != shares[0].y.n)
        return tool_fail_with(j->t, here, PL_FAIL(SHARE_LENGTH), "unlike %s", first);
    for (unsigned other = 0; other < i; other++)
        if (shares[other].x == shares[i].x)
            return tool_fail_with(j->t, here, PL_FAIL(SHARE_POINT), "x = %u, as in %s", shares[i].x,
                                  j->t->args[other]);
    return -1;
}

/* Requires every file to be a share of the same split. Returns an exit code, or -1. */
static int take_all(struct job *j, const struct parsed *p, unsigned least)
{
    for (unsigned i = 0; i < j->n_files; i++) {
        int code = p->why[i] == PL_OK ? check_pair(j, p->split, p->share, i) : fail_file(j, p, i);
        if (code >= 0)
            return code;
        j->share[i] = p->share[i];
    }
    j->n_shares = j->n_files;
    if (j->n_files < least)
        return tool_fail_with(j->t, "combine", PL_FAIL(SHARE_FEW), "%u needed, %u given", least,
                              j->n_files);
    return -1;
}

static bool same_split(const struct parsed *p, unsigned a, unsigned b)
{
    const struct pl_split *x = &p->split[a], *y = &p->split[b];
    return p->why[a] == PL_OK && p->why[b] == PL_OK && x->k == y->k && x->n == y->n &&
           memcmp(x->id, y->id, sizeof(x->id)) == 0;
}

static bool is_copy(const struct job *j, const struct pl_share *share)
{
    for (unsigned i = 0; i < j->n_shares; i++)
        if (j->share[i].x == share->x && pl_span_eq(j->share[i].y, share->y))
            return true;
    return false;
}

/* Takes the files of the same split as file `leader`, and skips the others. */
static void take_split(struct job *j, const struct parsed *p, unsigned leader)
{
    j->n_shares = 0;
    for (unsigned i = 0; i < j->n_files; i++) {
        j->skipped[i] = p->why[i] != PL_OK          ? "it is unreadable or not an intact share file"
                        : !same_split(p, i, leader) ? "it belongs to another split"
                        : is_copy(j, &p->share[i])  ? "it is a copy of another file"
                                                    : NULL;
        if (j->skipped[i])
            continue;
        j->file_of[j->n_shares] = i;
        j->share[j->n_shares++] = p->share[i];
    }
}

/* Uses the one split of which there are enough shares. If there is none, or several, or no
 * file to spare, take_all reports the first file that does not fit. */
static int combine_verified(struct job *j, const struct parsed *p, struct pl_combined *out)
{
    unsigned leader = 0, splits = 0;
    int code = -1;
    for (unsigned i = 0; i < j->n_files; i++) {
        take_split(j, p, i);
        if (j->n_shares && j->file_of[0] == i && j->n_shares >= p->split[i].k) {
            leader = i;
            splits++;
        }
    }
    if (splits != 1 || j->n_files == p->split[leader].k)
        code = take_all(j, p, p->split[0].k);
    if (code >= 0)
        return code;
    take_split(j, p, leader);
    pl_err e =
        pl_share_combine(j->crypto, out, &p->split[leader], j->share, j->n_shares, &j->arena);
    for (unsigned i = 0; i < j->n_shares; i++)
        if (out->wrong[i])
            j->skipped[j->file_of[i]] = "it does not agree with the other shares";
    return e == PL_OK ? -1 : tool_fail(j->t, "combine", e);
}

/* Bare shares have no checksum, so anything that looks like another format must be refused. */
static int refuse_text(struct job *j)
{
    const char *seen = NULL;
    unsigned first = 0, count = 0;
    for (unsigned i = j->n_files; i-- > 0;) {
        const char *kind = tool_share_describe(pl_wr_span(&j->files[i]));
        if (kind) {
            seen = kind;
            first = i;
            count++;
        }
    }
    /* A very short binary share can look like text by chance. */
    if (!count || (count < j->n_files && j->files[first].n < TOOL_SHARE_SURELY_TEXT))
        return -1;
    return tool_fail_with(j->t, j->t->args[first], PL_FAIL(SHARE_FORMAT),
                          "--plain reads binary shares x || y, but this looks like %s", seen);
}

static int combine_bare(struct job *j, const struct parsed *p, enum format format,
                        struct pl_combined *out)
{
    int code = format == PLAIN ? refuse_text(j) : -1;
    if (code < 0)
        code = take_all(j, p, 2);
    if (code >= 0)
        return code;
    const size_t n = j->share[0].y.n;
    uint8_t *secret = n <= PL_SHARE_FILE_MAX ? pl_arena_take(&j->arena, n) : NULL;
    pl_err e =
        secret ? pl_shamir_at(secret, 0, j->share, j->n_shares, &j->arena) : PL_FAIL(SECRET_SIZE);
    out->secret = pl_span(secret, secret ? n : 0);
    return e == PL_OK ? -1 : tool_fail(j->t, "combine", e);
}

/* Where the secret goes: standard output, or the file of --out. */
static int deliver(struct job *j, struct pl_span secret)
{
    const char *path = tool_text(j->t, "out");
    pl_err e = path ? pl_file_write(path, secret, 0600, PL_FILE_NEW) : tool_out_bytes(secret, true);
    return e == PL_OK ? TOOL_DONE : tool_fail(j->t, path ? path : "standard output", e);
}

static int report_combined(struct job *j, const struct pl_combined *c)
{
    for (unsigned i = 0; i < j->n_files; i++)
        if (j->skipped[i])
            tool_note(j->t,
                      "%s: this share is wrong and was not used; the secret was verified "
                      "without it (%s)",
                      j->t->args[i], j->skipped[i]);
    if (!j->t->json)
        return TOOL_DONE;
    struct pl_wr w = pl_wr_heap(PL_SHARES_MAX * PATH_MAX);
    struct pl_jw o = pl_jw(&w);
    pl_jw_open(&o, '{');
    pl_jw_key(&o, "bytes");
    pl_jw_u64(&o, c->secret.n);
    pl_jw_key(&o, "wrong");
    pl_jw_open(&o, '[');
    for (unsigned i = 0; i < j->n_files; i++)
        if (j->skipped[i])
            pl_jw_text(&o, j->t->args[i]);
    pl_jw_close(&o, ']');
    pl_jw_close(&o, '}');
    pl_err e = pl_wr_end(&w);
    e = e == PL_OK ? tool_json(j->t, pl_wr_span(&w)) : e;
    pl_wr_free(&w);
    return e == PL_OK ? TOOL_DONE : tool_fail(j->t, "standard output", e);
}

static int combine(struct tool *t)
{
    PL_CLEANUP(job_end) struct job *j = NULL;
    static struct parsed files;
    struct pl_combined out = {0};
    const char *word = tool_text(t, "format");
    const enum format format = word ? VAULT : tool_flag(t, "plain") ? PLAIN : PLEIAD;
    if (word && strcmp(word, "vault") != 0)
        return tool_usage(t, "--format takes the value vault");
    if (t->json && !tool_text(t, "out"))
        return tool_usage(t, "--json needs --out: standard output carries the secret");
    pl_err e = job_start(&j, t, 2 * (size_t)PL_SECRET_MAX + PL_SHAMIR_SCRATCH + 4096, t->n_args);
    if (e != PL_OK)
        return tool_fail(t, "combine", e);
    memset(&files, 0, sizeof(files));
    for (unsigned i = 0; i < j->n_files; i++)
        files.why[i] = parse_file(j, &files, i, format);
    int code = format == PLEIAD ? combine_verified(j, &files, &out)
                                : combine_bare(j, &files, format, &out);
    if (code >= 0)
        return code;
    code = deliver(j, out.secret);
    return code == TOOL_DONE ? report_combined(j, &out) : code;
}

static const struct tool_opt combine_opts[] = {
    {.name = "out",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "write the secret to a new file of mode 0600 instead of standard output"},
    {.name = "plain",
     .arg = TOOL_FLAG,
     .help = "the files are bare shares x || y; all of them are used and nothing is verified"},
    {.name = "format",
     .arg = TOOL_TEXT,
     .meta = "vault",
     .help = "the files are HashiCorp Vault shares, in hex, base64 or binary; nothing is verified"},
    {0},
};

const struct tool_cmd tool_share[] = {
    {.verb = "combine",
     .summary = "recover and verify a secret from share files, and write it to standard output",
     .args = "FILE...",
     .min_args = 1,
     .max_args = PL_SHARES_MAX,
     .opts = combine_opts,
     .example = "pleiad share combine shares/share-[135].share > secret",
     .run = combine},
    {0},
};
