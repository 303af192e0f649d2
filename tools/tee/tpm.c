/* pleiad tpm: enrol a machine's TPM, and measure an application's input into it. */
#include "crypto/crypto.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "private/team.h"
#include "tools/client.h"
#include "tools/tee/tee.h"
#include "tools/tee/tpm_ca.h"

#include <string.h>

enum { TEXT_BYTES = 16384, NAME_BYTES = 64 };

/* Writes PEM text to --out, replacing the file, or to standard output. */
static int deliver(struct tool *t, struct pl_span pem)
{
    const char *path = tool_text(t, "out");
    pl_err e = path ? pl_file_write(path, pem, 0644, PL_FILE_REPLACE) : tool_out_bytes(pem, false);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, path ? path : "standard output", e);
}

static int key(struct tool *t)
{
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    pl_err e = pl_tee_tpm_key(&spki);
    if (e != PL_OK)
        return tool_tee_fail(t, "TPM", e);
    if (!tool_flag(t, "digest")) {
        pl_wr_pem(&pem, pl_wr_span(&spki), "PUBLIC KEY");
        return deliver(t, pl_wr_span(&pem));
    }
    char line[66] = "";
    e = tool_tpm_digest(line, pl_wr_span(&spki));
    line[64] = '\n';
    return e == PL_OK ? deliver(t, pl_span_str(line)) : tool_fail(t, "TPM", e);
}

/* Returns -1 to go on, or an exit code. */
static int open_ca(struct tool *t, struct tool_home *h)
{
    char path[PATH_MAX];
    bool created = false;
    pl_err e = tool_home(h, t, true);
    if (e != PL_OK)
        return tool_fail(t, tool_home_name(t), e);
    tool_path(path, h, TOOL_TPM_CA_KEY);
    e = tool_tpm_ca_open(h, &created);
    if (pl_err_code(e) == PL_E_FILE_MISSING && !tool_flag(t, "self"))
        return tool_fail_with(
            t, path, e,
            "the enrolment key is in the folder that prepared the first host; add --personal for "
            "the host of a team's vault, and otherwise run the command there");
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return tool_fail_with(t, path, e, TOOL_TPM_CA_ELSEWHERE);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    if (created)
        tool_note(t, "created the enrolment authority %s; verifiers need " TOOL_TPM_CA, path);
    return -1;
}

static int print_authority(struct tool *t)
{
    struct tool_home h;
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = {0};
    char path[PATH_MAX];
    if (t->n_args || tool_text(t, "name") || tool_text(t, "days") || tool_flag(t, "personal"))
        return tool_usage(t, "--self excludes FILE, --name, --days and --personal");
    const int code = open_ca(t, &h);
    if (code >= 0)
        return code;
    tool_path(path, &h, TOOL_TPM_CA);
    pl_err e = tool_read(&pem, path, TEXT_BYTES);
    return e == PL_OK ? deliver(t, pl_wr_span(&pem)) : tool_fail(t, path, e);
}

static pl_err read_public_key(uint8_t out[static PL_RSA_SPKI_MAX], size_t *out_n, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(tool_read(&file, path, TEXT_BYTES));
    pl_input_pem(&file, "PUBLIC KEY");
    struct pl_span text = pl_wr_span(&file);
    PL_REQUIRE(pl_unpem(out, PL_RSA_SPKI_MAX, out_n, &text, "PUBLIC KEY") == PL_OK &&
                   pl_spki_known(pl_span(out, *out_n)),
               KEY_FORMAT);
    return PL_OK;
}

static int certify_personally(struct tool *t, struct pl_span spki, const char *name, int64_t days)
{
    struct tool_home h;
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    if (!pl_team_is_folder(tool_home_name(t)))
        return tool_usage(t, "--personal is for a team's folder");
    pl_err e = tool_home(&h, t, false);
    if (e == PL_OK)
        e = tool_tpm_personal_open(&h);
    if (e == PL_OK)
        e = tool_tpm_personal_certify(&h, &pem, spki, name, days);
    return e == PL_OK ? deliver(t, pl_wr_span(&pem)) : tool_fail(t, TOOL_TPM_PERSONAL_KEY, e);
}

static int certify(struct tool *t)
{
    struct tool_home h;
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    uint8_t spki[PL_RSA_SPKI_MAX];
    size_t n = 0;
    const bool from_file = t->n_args && strcmp(t->args[0], "-") != 0;
    const char *name = tool_text(t, "name") ? tool_text(t, "name") : "Pleiad machine";
    if (tool_flag(t, "self"))
        return print_authority(t);
    if (!*name || strlen(name) > NAME_BYTES)
        return tool_usage(t, "--name takes 1 to %d bytes", NAME_BYTES);
    pl_err e = read_public_key(spki, &n, from_file ? t->args[0] : "/dev/stdin");
    if (e != PL_OK)
        return tool_fail_with(t, from_file ? t->args[0] : "standard input", e,
                              "expected the PEM public key that `pleiad tpm key` prints");
    const int64_t days = (int64_t)tool_number(t, "days", TOOL_TPM_DAYS);
    if (tool_flag(t, "personal"))
        return certify_personally(t, pl_span(spki, n), name, days);
    const int code = open_ca(t, &h);
    if (code >= 0)
        return code;
    e = tool_tpm_ca_certify(&h, &pem, pl_span(spki, n), name, PL_PROVIDER_NONE, days);
    return e == PL_OK ? deliver(t, pl_wr_span(&pem)) : tool_fail(t, TOOL_TPM_CA_KEY, e);
}

static int measure(struct tool *t)
{
    uint8_t digest[PL_TEE_DIGEST_BYTES];
    pl_err e = tool_tee_digest(t, digest);
    if (e != PL_OK)
        return tool_tee_fail(t, "measured input", e);
    e = pl_tee_tpm_measure(digest);
    return e == PL_OK ? TOOL_DONE : tool_tee_fail(t, "TPM", e);
}

#define OUT_OPT                                                                                    \
    {                                                                                              \
        .name = "out", .letter = 'o', .arg = TOOL_FILE, .meta = "FILE",                            \
        .help = "write this file instead of standard output"                                       \
    }

static const struct tool_opt key_opts[] = {
    {.name = "digest", .arg = TOOL_FLAG, .help = "print its digest, under which a roster lists it"},
    OUT_OPT,
    {0}};
static const struct tool_opt certify_opts[] = {
    {.name = "name", .arg = TOOL_TEXT, .meta = "NAME", .help = "the certificate's common name"},
    {.name = "days",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .help = "validity in days (default 3650)",
     .min = 1,
     .max = TOOL_TPM_DAYS},
    {.name = "personal",
     .arg = TOOL_FLAG,
     .help = "use your personal authority, for the host of a team's vault"},
    {.name = "self",
     .arg = TOOL_FLAG,
     .help = "print only the authority's own certificate, creating the authority if needed"},
    OUT_OPT,
    TOOL_HOME_OPT,
    {0}};

const struct tool_cmd tool_tpm[] = {
    {"key", "print the public attestation key of this machine's TPM", "", 0, 0, key_opts,
     "pleiad tpm key", key},
    {"certify", "issue a certificate for a machine's attestation key", "[FILE]", 0, 1, certify_opts,
     "pleiad tpm certify --name host1 --out tpm.pem host1.pub", certify},
    {"measure", "extend a PCR with the digest of an application's measured input", "FILE...", 1,
     PL_TEE_MEASURED_MAX, NULL, "pleiad tpm measure anchor.json", measure},
    {0},
};
