/* pleiad audit: what a log says, checked by whoever wants to. */
#include "tools/audit.h"
#include "platform/platform.h"
#include "tools/audit_key.h"
#include "tools/cli/keys.h"
#include "platform/input/input.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { RECEIPT_MAX = 512 << 10, ENTRY_MAX = 1 << 20 };

/* ---- shared ---------------------------------------------------------------------------------- */

pl_err audit_open(struct audit *a, struct tool *t)
{
    *a = (struct audit){.t = t, .what = ""};
    return pl_crypto_new(&a->c);
}

void audit_close(struct audit *a)
{
    pl_log_files_close(a->files);
    pl_wr_free(&a->head.text);
    pl_wr_free(&a->policy);
    pl_crypto_free(a->c);
}

pl_err audit_policy(struct audit *a)
{
    a->what = tool_text(a->t, "policy");
    PL_TRY(pl_input_read(&a->policy, a->what, AUDIT_POLICY_MAX));
    return pl_trust_read(a->c, &a->trust, pl_wr_span(&a->policy));
}

pl_err audit_judge(struct audit *a, struct audit_head *h)
{
    struct pl_note note;
    a->what = h->name;
    PL_TRY(pl_note_read(&note, pl_wr_span(&h->text)));
    return pl_trust_check(&h->said, &a->trust, &note);
}

uint64_t audit_cosigned(const struct audit *a, const struct audit_head *h, unsigned i)
{
    struct pl_note note;
    struct pl_signed s;
    if (pl_note_read(&note, pl_wr_span(&h->text)) != PL_OK ||
        pl_note_verify(&s, &note, &a->trust.witness[i], 1) != PL_OK || !s.valid)
        return 0;
    return s.time_s;
}

/* The head that failed is the one that was judged last: of those that are compared, or the log's.
 */
int audit_fail(struct audit *a, pl_err e)
{
    char absent[1024] = "";
    struct pl_wr w = pl_wr_fixed(absent, sizeof(absent) - 1);
    if (pl_err_code(e) == PL_E_AUDIT_SMALLER)
        return tool_fail_with(a->t, a->what, e, "it has %" PRIu64 " entries, this log %" PRIu64,
                              a->larger, a->head.said.head.size);
    if (pl_err_code(e) != PL_E_TRUST_QUORUM || a->what != a->head.name)
        return tool_fail(a->t, a->what, e);
    for (unsigned i = 0; i < a->trust.witnesses; i++)
        if (!audit_cosigned(a, &a->head, i)) {
            pl_wr_str(&w, w.n ? ", " : "");
            pl_wr_bytes(&w, a->trust.witness[i].name);
        }
    return tool_fail_with(a->t, a->what, e, "not by %s", absent);
}

/* ---- prove ----------------------------------------------------------------------------------- */

/* Nothing that came from tiles is handed on before it leads to the root. */
static pl_err prove(struct audit *a, uint64_t index, struct pl_wr *out)
{
    struct pl_log_hashes h;
    struct pl_note note;
    struct pl_proof p;
    struct pl_hash leaf;
    a->head.name = a->what = "checkpoint";
    PL_TRY(pl_log_files_read(a->files, &a->head.text, "checkpoint", PL_LOG_CHECKPOINT_MAX));
    PL_TRY(pl_note_read(&note, pl_wr_span(&a->head.text)));
    PL_TRY(pl_checkpoint_read(&a->head.said, note.text));
    const struct pl_head *head = &a->head.said.head;
    PL_REQUIRE(index < head->size, AUDIT_INDEX);
    const struct pl_tiles tiles = pl_log_hashes(&h, a->files, head->size);
    pl_err e = tiles.read(tiles.ctx, &leaf, 1, 0, index);
    if (e == PL_OK)
        e = pl_prove_leaf(a->c, &p, &tiles, index, head->size);
    if (e == PL_OK)
        e = pl_check_leaf(a->c, &p, head, index, &leaf);
    pl_log_hashes_free(&h);
    PL_TRY(e);
    pl_receipt_write(out, index, &p, pl_wr_span(&a->head.text));
    return pl_wr_end(out);
}

static int write_receipt(struct tool *t)
{
    struct audit a PL_CLEANUP(audit_close) = {.t = t};
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(RECEIPT_MAX);
    uint64_t index = 0;
    if (pl_undecimal(&index, pl_span_str(t->args[1])) != PL_OK)
        return tool_usage(t, "INDEX is a number, 0 for the first entry");
    pl_err e = audit_open(&a, t);
    a.what = t->args[0];
    if (e == PL_OK)
        e = pl_log_files_open(&a.files, a.c, t->args[0], INT64_MAX, 0);
    if (e == PL_OK)
        e = prove(&a, index, &out);
    if (e != PL_OK)
        return audit_fail(&a, e);
    e = tool_out_bytes(pl_wr_span(&out), false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

/* ---- receipt --------------------------------------------------------------------------------- */

/* The entry as it stands in the log; a vault's log holds SHA-256(salt || entry). */
static pl_err leaf_of(struct audit *a, struct pl_hash *leaf)
{
    struct pl_wr entry PL_CLEANUP(pl_wr_free) = pl_wr_heap(ENTRY_MAX);
    uint8_t salt[PL_SHA256_BYTES], commitment[PL_SHA256_BYTES];
    const char *text = tool_text(a->t, "salt");
    a->what = tool_text(a->t, "entry");
    PL_TRY(pl_file_read(&entry, a->what, ENTRY_MAX));
    if (!text)
        return pl_leaf_hash(a->c, leaf, pl_wr_span(&entry));
    PL_TRY(pl_unhex(salt, sizeof(salt), pl_span_str(text)));
    const struct pl_span part[] = {PL_ARR(salt), pl_wr_span(&entry)};
    PL_TRY(pl_sha256(a->c, commitment, part, 2));
    return pl_leaf_hash(a->c, leaf, PL_ARR(commitment));
}

static pl_err check_receipt(struct audit *a, struct pl_wr *text, struct pl_receipt *r)
{
    struct pl_hash leaf;
    PL_TRY(audit_policy(a));
    PL_TRY(leaf_of(a, &leaf));
    a->what = a->t->args[0];
    PL_TRY(pl_input_read_lines(text, a->what, RECEIPT_MAX));
    PL_TRY(pl_receipt_read(r, pl_wr_span(text)));
    PL_TRY(pl_receipt_check(a->c, r, &a->trust, &leaf));
    return pl_checkpoint_read(&a->head.said, r->note.text);
}

void audit_put_count(struct pl_jw *j, uint64_t v)
{
    char text[24];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    pl_wr_decimal(&w, v);
    pl_jw_raw(j, pl_wr_span(&w));
}

static pl_err receipt_json(struct tool *t, const struct audit *a, uint64_t index)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOG_CHECKPOINT_MAX);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "origin");
    pl_jw_str(&j, a->head.said.origin);
    pl_jw_key(&j, "index");
    audit_put_count(&j, index);
    pl_jw_key(&j, "size");
    audit_put_count(&j, a->head.said.head.size);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

static int verify_receipt(struct tool *t)
{
    struct audit a PL_CLEANUP(audit_close) = {.t = t};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(RECEIPT_MAX);
    struct pl_receipt r;
    pl_err e = audit_open(&a, t);
    if (e == PL_OK)
        e = check_receipt(&a, &text, &r);
    if (pl_err_code(e) == PL_E_TREE_PROOF && !tool_text(t, "salt")) {
        tool_fail_as(t, a.what, e,
                     "the receipt does not prove this entry without a salt; for a vault's entry, "
                     "give --salt with the contents of its .salt file");
        return tool_exit_for(e);
    }
    if (e != PL_OK)
        return audit_fail(&a, e);
    const struct pl_checkpoint *k = &a.head.said;
    if (t->json)
        e = receipt_json(t, &a, r.index);
    else
        printf("%.*s contains this entry at index %" PRIu64 ", of %" PRIu64 "\n", (int)k->origin.n,
               (const char *)k->origin.p, r.index, k->head.size);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "standard output", e);
}

/* ---- the commands ---------------------------------------------------------------------------- */

static int run_receipt(struct tool *t)
{
    const bool policy = tool_text(t, "policy");
    const bool entry = tool_text(t, "entry");
    if (t->n_args == 1 && !(policy && entry))
        return tool_usage(t, "--%s is missing", policy ? "entry" : "policy");
    if (t->n_args == 1)
        return verify_receipt(t);
    if (policy || entry || tool_text(t, "salt"))
        return tool_usage(t, "--policy, --entry and --salt go with a receipt's FILE");
    return write_receipt(t);
}

static const struct tool_opt verify_opts[] = {
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the trusted logs and witnesses (C2SP tlog-policy); optional with --key"},
    AUDIT_KEY_OPTS(false),
    {.name = "seen",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the last checkpoint seen; the log must extend it, and the new one replaces it"},
    {.name = "head",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .repeats = true,
     .help = "a checkpoint that others received; it must be consistent with the log"},
    {0},
};
static const struct tool_opt receipt_opts[] = {
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the trusted logs and witnesses (C2SP tlog-policy); needed to verify"},
    {.name = "entry",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the entry that the receipt is for; needed to verify"},
    {.name = "salt",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "the salt of a vault's entry; the log contains SHA-256(salt, entry)"},
    {0},
};

/* clang-format off */
#define HISTORY_OPTS \
    TOOL_KEYS_OPT(true), \
    {.name = "all", .arg = TOOL_FLAG, .help = "instead of --key: every named or tracked key"}, \
    {.name = "since", .arg = TOOL_TIME, .meta = "TIME", .help = "leave out earlier events"}, \
    {.name = "by", .arg = TOOL_TEXT, .meta = "NAME", .repeats = true, \
     .help = "only what this member or principal requested or approved"}, \
    AUDIT_CALLER_OPTS
/* clang-format on */

static const struct tool_opt compare_opts[] = {AUDIT_KEY_OPTS(true), {0}};
static const struct tool_opt follow_opts[] = {
    HISTORY_OPTS,
    {.name = "every",
     .arg = TOOL_NUMBER,
     .meta = "S",
     .min = 1,
     .max = 86400,
     .help =
         "the polling interval (default 60 seconds); each poll adds an entry to the vault's log"},
    {.name = "once", .arg = TOOL_FLAG, .help = "print the new events and exit"},
    {.name = "state",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "resume from this file, which is updated after the lines are written"},
    {0},
};
static const struct tool_opt read_opts[] = {
    HISTORY_OPTS,
    {.name = "archive",
     .arg = TOOL_DIR,
     .meta = "FOLDER",
     .help = "also read and verify this archive, which a maintainer has kept"},
    {.name = "save",
     .arg = TOOL_FILE,
     .meta = "FOLDER",
     .help =
         "save each entry with its salt and receipt in this folder, for `pleiad audit receipt`"},
    {0},
};

const struct tool_cmd tool_audit[] = {
    {.verb = "compare",
     .summary = "merge the logs of a key's vaults into one history, and report anomalies",
     .args = "",
     .opts = compare_opts,
     .example = "pleiad audit compare --anchor anchor.json --descriptor backup.key",
     .run = audit_compare},
    {.verb = "follow",
     .summary = "stream a key's verified events, one line of JSON each",
     .args = "",
     .opts = follow_opts,
     .example = "pleiad audit follow --anchor anchor.json --descriptor backup.key --state seen",
     .run = audit_follow},
    {.verb = "read",
     .summary = "print a key's events from the logs of its vaults, and verify each entry",
     .args = "",
     .opts = read_opts,
     .example = "pleiad audit read --anchor anchor.json --descriptor backup.key",
     .run = audit_read},
    {.verb = "verify",
     .summary =
         "verify a whole log, or with --key those of all its vaults, and that it is append-only",
     .args = "[FOLDER|URL]",
     .max_args = 1,
     .opts = verify_opts,
     .example = "pleiad audit verify --policy logs.policy --seen vault.head ./log",
     .run = audit_verify},
    {.verb = "receipt",
     .summary = "verify a receipt offline, or write one for an entry of a log's public files",
     .args = "FILE|LOG [INDEX]",
     .min_args = 1,
     .max_args = 2,
     .opts = receipt_opts,
     .example = "pleiad audit receipt --policy logs.policy --entry entry.bin 40.tlog-proof",
     .run = run_receipt},
    {0},
};
