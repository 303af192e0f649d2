/* The OpenPGP formats of pleiad sign and pleiad key public. */
#include "platform/input/input.h"
#include "platform/platform.h"
#include "tools/openpgp/origin.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    OUTPUT_MAX = 16 * 1024,
    USER_ID_MAX = 255,
    LINE_MAX_BYTES = 19990, /* GnuPG reads no longer line of a signed text */
};

static bool format_is(const struct tool *t, const char *word)
{
    return pl_span_is(pl_span_str(tool_use_option(t, "format")), word);
}

bool tool_is_openpgp(const struct tool *t)
{
    return format_is(t, "openpgp") || format_is(t, "openpgp-binary") ||
           format_is(t, "openpgp-clear");
}

/* ---- The signed data ------------------------------------------------------------------------- */

static pl_err hash_bytes(struct tool_use *u, FILE *in)
{
    uint8_t chunk[64 * 1024];
    for (size_t n; (n = fread(chunk, 1, sizeof(chunk), in)) > 0;)
        PL_TRY(pl_hash_update(u->openpgp.hash, pl_span(chunk, n)));
    return PL_OK;
}

/* RFC 9580 section 7: white space at the end of a line is dropped, and CRLF goes between lines. */
static pl_err add_line(struct tool_use *u, struct pl_span line, bool first)
{
    while (line.n && strchr(" \t\r", line.p[line.n - 1]))
        line.n--;
    PL_TRY(pl_hash_update(u->openpgp.hash, first ? PL_LIT("") : PL_LIT("\r\n")));
    PL_TRY(pl_hash_update(u->openpgp.hash, line));
    const char *escape = line.n && line.p[0] == '-' ? "- " : "";
    if (fprintf(u->clear_text, "%s%.*s\n", escape, (int)line.n, (const char *)line.p) < 0)
        return pl_file_err(errno);
    return PL_OK;
}

static pl_err open_nameless(FILE **out)
{
    const char *folder = secure_getenv("TMPDIR");
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/pleiad.XXXXXX", folder && *folder ? folder : "/tmp");
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return pl_input_blame(pl_file_err(errno), path, (struct pl_input_place){0},
                              "a temporary file");
    unlink(path);
    *out = fdopen(fd, "w+");
    if (*out)
        return PL_OK;
    close(fd);
    return PL_FAIL(NO_MEMORY);
}

/* The text waits in a temporary file, so that nothing is printed if signing fails. */
static pl_err hash_text(struct tool_use *u, FILE *in)
{
    uint8_t line[LINE_MAX_BYTES] = {0};
    size_t n = 0;
    bool first = true;
    PL_TRY(open_nameless(&u->clear_text));
    fprintf(u->clear_text, "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA%zu\n\n",
            8 * u->openpgp.digest_n);
    for (int c; (c = getc(in)) != EOF;) {
        PL_REQUIRE(c != '\0' && (c == '\n' || n < sizeof(line)), INPUT_SIZE);
        if (c != '\n') {
            line[n++] = (uint8_t)c;
            continue;
        }
        PL_TRY(add_line(u, pl_span(line, n), first));
        first = false;
        n = 0;
    }
    PL_TRY(n || first ? add_line(u, pl_span(line, n), first) : PL_OK);
    return fflush(u->clear_text) == 0 ? PL_OK : pl_file_err(errno);
}

static int hash_input(struct tool *t, struct tool_use *u)
{
    const char *path = t->n_args && strcmp(t->args[0], "-") != 0 ? t->args[0] : NULL;
    const char *name = path ? path : "standard input";
    FILE *in = path ? fopen(path, "re") : stdin;
    if (!in)
        return tool_fail(t, path, pl_file_err(errno));
    pl_err e = (format_is(t, "openpgp-clear") ? hash_text : hash_bytes)(u, in);
    if (e == PL_OK && ferror(in))
        e = pl_file_err(errno);
    if (path)
        fclose(in);
    if (pl_err_code(e) == PL_E_INPUT_SIZE) {
        tool_fail_as(t, name, e,
                     "a signed text has no NUL and no line above %d bytes; use --format openpgp",
                     LINE_MAX_BYTES);
        return TOOL_REFUSED;
    }
    return e == PL_OK ? -1 : tool_fail(t, name, e);
}

/* ---- The call -------------------------------------------------------------------------------- */

/* Only the imported version has the imported time. */
static pl_err begin_dated(struct openpgp *s, const struct pl_type_row *row, struct pl_span raw,
                          const struct pl_import_openpgp *origin)
{
    PL_TRY(openpgp_begin(s, row, raw, origin->created_s));
    if (origin->created_s == OPENPGP_CREATED_S ||
        memcmp(s->fingerprint, origin->fingerprint, sizeof(s->fingerprint)) == 0)
        return PL_OK;
    openpgp_free(s);
    return openpgp_begin(s, row, raw, OPENPGP_CREATED_S);
}

static int begin(struct tool *t, struct tool_use *u)
{
    const struct pl_type_row *row = tool_use_row(u);
    struct pl_hsm_result *key = NULL;
    struct pl_span raw;
    struct pl_import_openpgp origin = {.created_s = OPENPGP_CREATED_S};
    const int code = openpgp_origin_read(t, u, &origin);
    if (code >= 0)
        return code;
    pl_err e = pl_hsm_public_key(u->key, PL_HSM_RAW, &u->options, &key);
    if (e != PL_OK)
        return tool_use_fail(t, u->subject, e);
    raw.p = pl_hsm_result_bytes(key, &raw.n);
    u->options.version = pl_hsm_result_version(key);
    u->options.digest = row->digest_n > 0;
    e = begin_dated(&u->openpgp, row, raw, &origin);
    pl_hsm_result_free(key);
    u->call = (struct pl_hsm_call){.op = PL_HSM_SIGN,
                                   .data = {u->openpgp.digest, u->openpgp.digest_n},
                                   .options = &u->options};
    return e == PL_OK ? -1 : tool_fail_with(t, u->subject, e, "the key has type %s", row->word);
}

static int prepare_certificate(struct tool *t, struct tool_use *u, struct pl_span user_id)
{
    if (user_id.n == 0 || user_id.n > USER_ID_MAX || !pl_utf8_ok(user_id) || t->n_args)
        return tool_usage(
            t, "--user-id takes 1 to %d bytes of text, such as 'Name <address>', and no FILE",
            USER_ID_MAX);
    const int code = begin(t, u);
    if (code >= 0)
        return code;
    pl_err e = openpgp_hash_user_id(&u->openpgp, user_id);
    if (e == PL_OK)
        e = openpgp_digest(&u->openpgp, OPENPGP_USER_ID, u->openpgp.created_s);
    return e == PL_OK ? -1 : tool_fail(t, u->subject, e);
}

/* An approval covers the digest, and the digest covers the time. */
static int read_time(const struct tool *t, const struct tool_use *u, int64_t *out_s)
{
    const char *text = tool_text(t, "signed-at");
    *out_s = time(NULL);
    if (!text && (u->approvals.n || tool_takes(t, "op")))
        return tool_usage(t, "an approved OpenPGP signature needs the same --signed-at in the "
                             "request and in `pleiad sign`");
    const char *why = text ? pl_input_time(out_s, pl_span_str(text)) : NULL;
    if (why || *out_s < OPENPGP_CREATED_S || *out_s > UINT32_MAX)
        return tool_usage(t, "--signed-at: %s", why ? why : "the time must be from 2024 to 2105");
    return -1;
}

int tool_openpgp_prepare(struct tool *t, struct tool_use *u)
{
    const char *user_id = tool_use_option(t, "user-id");
    int64_t time_s = 0;
    if (u->options.digest || u->options.scheme || u->options.path ||
        tool_use_option(t, "namespace"))
        return tool_usage(t, "OpenPGP takes none of --digest, --scheme, --path and --namespace");
    if (user_id || !tool_takes(t, "signed-at"))
        return prepare_certificate(t, u, pl_span_str(user_id));
    int code = read_time(t, u, &time_s);
    if (code < 0)
        code = begin(t, u);
    if (code < 0 && time_s < u->openpgp.created_s)
        code = tool_usage(t, "the signature would be older than the imported OpenPGP key; check "
                             "--signed-at and the clock");
    if (code < 0)
        code = hash_input(t, u);
    if (code >= 0)
        return code;
    const pl_err e = openpgp_digest(&u->openpgp, u->clear_text ? OPENPGP_TEXT : OPENPGP_BINARY,
                                    (uint32_t)time_s);
    return e == PL_OK ? -1 : tool_fail(t, u->subject, e);
}

/* ---- Output ---------------------------------------------------------------------------------- */

static pl_err copy_out(FILE *text)
{
    uint8_t chunk[64 * 1024];
    if (fseek(text, 0, SEEK_SET) != 0)
        return pl_file_err(errno);
    for (size_t n; (n = fread(chunk, 1, sizeof(chunk), text)) > 0;)
        PL_TRY(tool_out_bytes(pl_span(chunk, n), false));
    return ferror(text) ? pl_file_err(errno) : PL_OK;
}

static int print(struct tool *t, struct tool_use *u, enum tool_output how)
{
    struct pl_wr packets PL_CLEANUP(pl_wr_free) = pl_wr_heap(OUTPUT_MAX);
    struct pl_wr armor PL_CLEANUP(pl_wr_free) = pl_wr_heap(OUTPUT_MAX);
    const char *user_id = tool_use_option(t, "user-id");
    struct pl_span raw;
    raw.p = pl_hsm_result_bytes(u->result, &raw.n);
    if (user_id)
        openpgp_write_key(&packets, &u->openpgp, pl_span_str(user_id));
    openpgp_write_signature(&packets, &u->openpgp, raw);
    openpgp_armor(&armor, user_id ? "PUBLIC KEY BLOCK" : "SIGNATURE", pl_wr_span(&packets));
    pl_err e = pl_wr_end(packets.bad ? &packets : &armor);
    if (e == PL_OK && u->clear_text)
        e = copy_out(u->clear_text);
    if (e != PL_OK)
        return tool_fail(t, "standard output", e);
    return tool_use_print_bytes(t, u, user_id ? "public_key" : "signature", how,
                                pl_wr_span(how == TOOL_OUT_BYTES ? &packets : &armor));
}

int tool_openpgp(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const enum tool_output how = format_is(t, "openpgp-binary") ? TOOL_OUT_BYTES : TOOL_OUT_TEXT;
    if (t->json && format_is(t, "openpgp-clear"))
        return tool_usage(t, "--json does not go with --format openpgp-clear");
    int code = tool_use_check_output(t, how);
    if (code < 0)
        code = tool_use_begin(t, &u);
    if (code < 0)
        code = tool_use_prepare(t, &u, PL_HSM_SIGN);
    pl_err e = PL_OK;
    if (code < 0)
        code = tool_use_run(&e, t, &u);
    if (code >= 0)
        return code;
    return e == PL_OK ? print(t, &u, how) : tool_use_fail(t, u.subject, e);
}
