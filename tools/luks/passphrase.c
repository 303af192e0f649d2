/* Reading passphrases, and pleiad luks add-passphrase. */
#include "platform/platform.h"
#include "private/customers.h"
#include "tools/luks.h"
#include "tools/registry.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    TYPED_MAX = 512, /* as in cryptsetup */
    STREAM_MAX = 64 * 1024,
    KEY_FILE_MAX = 1024 * 1024,
};

static pl_err read_descriptor(struct pl_secret *out, int fd)
{
    struct stat st;
    PL_REQUIRE(fstat(fd, &st) == 0, FILE_IO);
    PL_REQUIRE(st.st_size <= KEY_FILE_MAX, FILE_SIZE);
    PL_TRY(pl_secret_new(out, S_ISREG(st.st_mode) ? (size_t)st.st_size + 1 : STREAM_MAX));
    PL_TRY(pl_fd_read(fd, out->p, out->n, &out->n));
    PL_REQUIRE(out->n > 0, SECRET_EMPTY);
    return PL_OK;
}

static pl_err read_file(struct pl_secret *out, const char *path)
{
    if (strcmp(path, "-") == 0)
        return read_descriptor(out, STDIN_FILENO);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return pl_file_err(errno);
    const pl_err e = read_descriptor(out, fd);
    close(fd);
    return e;
}

/* Reads the file of an option, or asks on the terminal without one. */
static int read_passphrase(struct tool *t, struct pl_secret *out, const char *option, bool is_new)
{
    const char *path = tool_text(t, option);
    pl_err e = path ? read_file(out, path) : pl_secret_new(out, 2 * (size_t)TYPED_MAX);
    if (e == PL_OK && !path)
        e = tool_prompt(out->p, TYPED_MAX, &out->n,
                        is_new ? "new passphrase" : "an existing passphrase", is_new);
    if (e == PL_OK)
        return -1;
    return path ? tool_fail(t, path, e) : tool_fail_with(t, "passphrase", e, "see --%s", option);
}

int tool_luks_read_passphrase(struct tool *t, struct pl_secret *out)
{
    return read_passphrase(t, out, "key-file", false);
}

bool tool_luks_trim(struct pl_secret *passphrase)
{
    static const uint8_t mark[] = {0xef, 0xbb, 0xbf};
    struct pl_secret *s = passphrase;
    const size_t before = s->n;
    if (s->n >= sizeof(mark) && memcmp(s->p, mark, sizeof(mark)) == 0) {
        s->n -= sizeof(mark);
        memmove(s->p, s->p + sizeof(mark), s->n);
    }
    while (s->n && (s->p[s->n - 1] == '\n' || s->p[s->n - 1] == '\r'))
        s->n--;
    return s->n != before;
}

/* ---- add-passphrase ---- */

static int read_new(struct tool *t, struct pl_secret *out)
{
    const char *text = tool_text(t, "passphrase-file");
    const char *option = tool_text(t, "new-key-file") ? "new-key-file" : "passphrase-file";
    const int code = read_passphrase(t, out, option, true);
    if (code >= 0 || !text)
        return code;
    tool_luks_trim(out);
    if (out->n == 0 || out->n > TYPED_MAX || memchr(out->p, '\n', out->n) ||
        memchr(out->p, '\0', out->n) || !pl_utf8_ok(pl_span(out->p, out->n)))
        return tool_usage(t,
                          "%s is not one line of UTF-8 text of at most %d bytes, so nobody could "
                          "type it; for a key file, use --new-key-file",
                          text, TYPED_MAX);
    return -1;
}

static pl_err add(struct tool *t, struct tool_disk *d, const struct tool_approvals *approvals,
                  const struct pl_secret *passphrase)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * (size_t)PATH_MAX);
    struct pl_jw j = pl_jw(&w);
    struct pl_recover_order o = tool_luks_recover_order(t, d);
    unsigned keyslot = 0;
    o.approval = approvals->file;
    o.approvals = approvals->n;
    pl_luks_set_pbkdf(d->luks, tool_text(t, "pbkdf"),
                      (uint32_t)tool_number(t, "pbkdf-force-iterations", 0),
                      (uint32_t)tool_number(t, "pbkdf-memory", 0));
    PL_TRY(pl_luks_add_passphrase(d->luks, &o, passphrase, &keyslot, &d->j.report));
    if (!t->json) {
        printf("the passphrase opens keyslot %u of ", keyslot);
        tool_put(stdout, t->args[0]);
        puts(", without any vault");
        return PL_OK;
    }
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "container", t->args[0]);
    pl_jw_put_u64(&j, "keyslot", keyslot);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&w));
    return tool_json(t, pl_wr_span(&w));
}

int tool_luks_add_passphrase(struct tool *t)
{
    struct tool_disk d PL_CLEANUP(tool_luks_end) = {
        .j = {.identity = tool_text(t, "identity"), .token = tool_text(t, "token")}};
    struct tool_approvals approvals PL_CLEANUP(tool_approvals_end) = {0};
    struct pl_secret passphrase PL_CLEANUP(pl_secret_free) = {0};
    if (tool_text(t, "passphrase-file") && tool_text(t, "new-key-file"))
        return tool_usage(t, "give --passphrase-file or --new-key-file, not both");
    /* A caller with a key or a token has no measured input. */
    enum tool_who who = tool_job_who(t, TOOL_APP);
    if (who == TOOL_APP && !d.j.identity && !d.j.token)
        who = TOOL_APP_STRICT;
    int code = tool_luks_begin(t, &d, who);
    if (code < 0)
        code = tool_approvals_read(t, &approvals);
    if (code >= 0)
        return code;
    pl_err e = pl_luks_check_passphrases(d.j.anchor);
    if (e == PL_OK)
        e = pl_luks_load(d.luks);
    if (e != PL_OK)
        return tool_luks_done(t, &d, e);
    code = read_new(t, &passphrase);
    return code >= 0 ? code : tool_luks_done(t, &d, add(t, &d, &approvals, &passphrase));
}

const struct tool_opt tool_luks_passphrase_opts[] = {
    {.name = "passphrase-file",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the passphrase is the one line of this file, or - for standard input (default: ask)"},
    {.name = "new-key-file",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the passphrase is every byte of this file, as cryptsetup --key-file reads it"},
    {.name = "pbkdf",
     .arg = TOOL_CHOICE,
     .meta = "TYPE",
     .choices = "argon2id,argon2i,pbkdf2",
     .help = "the key derivation (default: as in cryptsetup)"},
    {.name = "pbkdf-force-iterations",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 4,
     .max = UINT32_MAX,
     .help = "its time cost (default: measured on this machine)"},
    {.name = "pbkdf-memory",
     .arg = TOOL_NUMBER,
     .meta = "KIB",
     .min = 32,
     .max = 4 << 20,
     .help = "the most memory that Argon2 may use"},
    TOOL_LUKS_KEY_OPT,
    TOOL_LUKS_HEADER_OPT,
    TOOL_OWN_ANCHOR_OPT,
    TOOL_LUKS_INSECURE_OPT,
    TOOL_AS_OPT(TOOL_AS_DEFAULT),
    TOOL_IDENTITY_OPT,
    TOOL_TOKEN_OPT,
    TOOL_APPROVAL_OPT,
    TOOL_DEADLINE_OPT,
    TOOL_DIVERSITY_OPT,
    TOOL_REPORT_OPT,
    TOOL_REGISTRY_OPT,
    TOOL_HOME_OPT,
    {0},
};
