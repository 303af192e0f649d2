/* pleiad attest: verifies evidence offline. The library decides; this file reads its input. */
#include "tools/attest.h"

#include "platform/platform.h"
#include "platform/trust/trust.h"
#include "policy/policy.h"
#include "tools/evidence_files.h"
#include "tools/roots.h"
#include "tools/cli/input.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { PROFILE_MAX = 64 * 1024, CCEL_MAX = 4 * 1024 * 1024 };

struct job {
    struct attest_result r;
    struct pl_crypto *crypto;
    struct pl_wr evidence, pck_chain, ccel;
    const char *folder; /* --evidence, when that is a folder */
    enum pl_tee tee;
    struct tool_root_set roots;
    struct pl_trust_set *trust;
    bool has_profile;
    struct pl_profile profile;
};

static void job_end(struct job **j)
{
    if (!*j)
        return;
    pl_wr_free(&(*j)->evidence);
    pl_wr_free(&(*j)->pck_chain);
    pl_wr_free(&(*j)->ccel);
    pl_trust_free((*j)->trust);
    tool_root_set_free(&(*j)->roots);
    pl_crypto_free((*j)->crypto);
    free(*j);
    *j = NULL;
}

/* ---- Input ---- */

/* A file that cannot be read ends the command. Any other error is a verdict on the evidence. */
static bool is_file_error(pl_err e) { return pl_err_is_about(e, PL_TOPIC_FILES); }

static pl_err read_file(struct job *j, struct pl_wr *out, const char *path, size_t max)
{
    snprintf(j->r.file, sizeof(j->r.file), "%s", path);
    return pl_input_read_bytes(out, path, max);
}

static pl_err read_if_present(struct job *j, struct pl_wr *out, const char *dir, const char *name,
                              size_t max)
{
    char path[PATH_MAX];
    PL_REQUIRE(snprintf(path, sizeof(path), "%s/%s", dir, name) < PATH_MAX, FILE_KIND);
    return tool_exists(path) ? read_file(j, out, path, max) : PL_OK;
}

static pl_err attach_runtime_log(struct job *j, const char *path)
{
    struct pl_wr log PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(read_file(j, &log, path, PL_RUNTIME_LOG_MAX));
    PL_REQUIRE(log.n > 0, RUNTIME_LOG_FORMAT);
    pl_runtime_attach(&j->evidence, pl_wr_span(&log));
    return PL_OK;
}

static pl_err read_evidence(struct job *j)
{
    const char *path = tool_text(j->r.t, "evidence"), *log = tool_text(j->r.t, "runtime-log"),
               *ccel = tool_text(j->r.t, "ccel");
    struct stat st;
    j->folder = stat(path, &st) == 0 && S_ISDIR(st.st_mode) ? path : NULL;
    j->evidence = pl_wr_heap((size_t)2 * PL_EVIDENCE_MAX);
    if (log)
        PL_TRY(attach_runtime_log(j, log));
    PL_TRY(tool_evidence_read(&j->evidence, path, PL_EVIDENCE_MAX, j->r.file));
    if (ccel)
        PL_TRY(read_file(j, &j->ccel, ccel, CCEL_MAX));
    else if (j->folder)
        PL_TRY(read_if_present(j, &j->ccel, path, "ccel_data.bin", CCEL_MAX));
    pl_input_binary(&j->ccel);
    return PL_OK;
}

static bool needs_collateral(enum pl_tee tee)
{
    return strcmp(pl_tee_vendor(tee), pl_tee_vendor(PL_TEE_SGX)) == 0;
}

/* The folder may hold Intel's collateral beside another vendor's, and must load as a whole. */
static struct pl_roots roots_for_loading(const struct job *j)
{
    struct pl_roots roots = j->roots.roots;
    if (needs_collateral(j->tee) || !tool_text(j->r.t, "roots"))
        return roots;
    for (size_t i = 0; i < roots.n; i++)
        roots.root[i].tee = PL_TEE_SGX;
    roots.root[roots.n++] = pl_roots_builtin()->root[0];
    return roots;
}

static pl_err read_collateral(struct job *j, const char *dir)
{
    const struct pl_roots roots = roots_for_loading(j);
    const char *bad = "";
    const pl_err e = pl_trust_load(&j->trust, j->crypto, &roots, dir, &bad);
    const enum pl_code code = pl_err_code(e);
    if (code == PL_E_TRUST_EMPTY && !needs_collateral(j->tee))
        return pl_trust_load(&j->trust, j->crypto, &roots, NULL, NULL);
    if (e != PL_OK)
        snprintf(j->r.file, sizeof(j->r.file), "%s", bad);
    PL_REQUIRE(code != PL_E_TRUST_EMPTY && code != PL_E_FILE_MISSING, COLLATERAL_MISSING);
    PL_TRY(e);
    if (dir)
        PL_TRY(read_if_present(j, &j->pck_chain, dir, "pck_chain.pem", PL_PCK_CHAIN_MAX));
    pl_collateral_normalise(&j->pck_chain, "pck_chain.pem");
    j->r.file[0] = 0;
    return PL_OK;
}

/* Its document is that of policies; `why` says where it is wrong. */
static pl_err read_profile(struct job *j, const char *path, struct pl_refusal *why)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (!path)
        return PL_OK;
    PL_TRY(tool_document_read(&text, path, PROFILE_MAX));
    j->has_profile = true;
    return pl_profile_load(&j->profile, NULL, j->crypto, pl_wr_span(&text), why);
}

/* ---- The answer ---- */

bool attest_is_certificate(struct pl_wr *file)
{
    pl_input_binary(file);
    return file->n > 4 && file->p[0] == PL_DER_SEQ &&
           file->p[1] == 0x82; /* no evidence starts so */
}

static struct pl_span evidence_of(const struct job *j)
{
    return j->r.is_cert ? j->r.cert.evidence[0].evidence : pl_wr_span(&j->evidence);
}

/* Everything that needs neither roots nor collateral. */
static pl_err identify(struct job *j)
{
    const char *want = tool_text(j->r.t, "tee");
    PL_TRY(read_evidence(j));
    j->r.file[0] = 0;
    j->r.is_cert = attest_is_certificate(&j->evidence);
    if (j->r.is_cert) {
        PL_TRY(pl_ratls_parse(j->crypto, &j->r.cert, pl_wr_span(&j->evidence), PL_RATLS_OFFLINE));
        PL_TRY(pl_ratls_binding(j->crypto, &j->r.cert));
        j->r.bound = true;
    }
    j->tee = pl_evidence_tee(evidence_of(j));
    PL_REQUIRE(j->tee != PL_TEE_NONE, EVIDENCE_UNKNOWN);
    PL_REQUIRE(!want || strcmp(want, "auto") == 0 || strcmp(want, pl_tee_text(j->tee)) == 0,
               EVIDENCE_UNKNOWN);
    if (j->ccel.n == 0 && !tool_text(j->r.t, "ccel"))
        return PL_OK;
    PL_TRY(pl_ccel_replay(j->crypto, &j->r.ccel, pl_wr_span(&j->ccel), evidence_of(j)));
    j->r.has_ccel = true;
    return PL_OK;
}

static void blame_collateral(struct job *j, pl_err e)
{
    const char *file = pl_collateral_file_at_fault(e);
    if (file && j->trust->n == 1)
        pl_trust_entry_part(j->r.file, sizeof(j->r.file), j->trust->read[0], file);
}

static pl_err verify(struct job *j)
{
    const char *given = tool_text(j->r.t, "collateral");
    struct attest_result *r = &j->r;
    pl_err e = read_collateral(j, given ? given : j->folder);
    const bool none = e == PL_OK ? j->trust->n == 0 : pl_err_code(e) == PL_E_COLLATERAL_MISSING;
    if (r->is_cert && !given && none && needs_collateral(j->tee)) {
        r->answer = ANSWER_BINDING;
        return PL_OK;
    }
    PL_TRY(e);
    struct pl_verifier v =
        pl_trust_verifier(j->trust, j->crypto, NULL, (struct pl_interval){r->at_s, r->at_s});
    v.roots = &j->roots.roots;
    v.grace_s = j->profile.collateral_max_age_s;
    v.pck_chain = pl_wr_span(&j->pck_chain);
    e = r->is_cert ? pl_ratls_verify(&v, &r->claims, &r->cert)
                   : pl_evidence_verify(&v, &r->claims, evidence_of(j), pl_report_data_unchecked());
    blame_collateral(j, e);
    PL_TRY(e);
    r->answer = ANSWER_OK;
    r->accepted = j->has_profile ? pl_profile_match(&r->claims, &j->profile, v.now)
                                 : pl_accept_default(&r->claims);
    return PL_OK;
}

static int refuse_profile(struct tool *t, const char *path, pl_err e, const struct pl_refusal *why)
{
    if (!why->text[0])
        return tool_fail(t, path, e);
    return tool_fail_with(t, path, e, "%s%s%s", why->pointer, why->pointer[0] ? ": " : "",
                          why->text);
}

static int run_verify(struct tool *t)
{
    struct job *j PL_CLEANUP(job_end) = calloc(1, sizeof(*j));
    const char *profile = tool_text(t, "profile");
    struct pl_refusal why = {0};
    int64_t now = 0;
    if (!j)
        return tool_fail(t, "attest verify", PL_FAIL(NO_MEMORY));
    if (profile && tool_flag(t, "draft-profile"))
        return tool_usage(t, "--profile and --draft-profile exclude each other");
    pl_err e = pl_crypto_new(&j->crypto);
    if (e == PL_OK)
        e = pl_clock_wall(&now);
    if (e != PL_OK)
        return tool_fail(t, "attest verify", e);
    j->r.t = t;
    j->r.at_s = tool_time(t, "at", now);
    j->r.error = identify(j);
    if (is_file_error(j->r.error))
        return tool_fail(t, j->r.file, j->r.error);
    const int code = tool_root_set_load(t, &j->roots, j->crypto, j->tee ? j->tee : PL_TEE_SGX);
    if (code != TOOL_DONE)
        return code;
    e = read_profile(j, profile, &why);
    if (e != PL_OK)
        return refuse_profile(t, profile, e, &why);
    if (j->r.error == PL_OK)
        j->r.error = verify(j);
    if (is_file_error(j->r.error))
        return tool_fail(t, j->r.file, j->r.error);
    const bool draft = tool_flag(t, "draft-profile") && j->r.answer == ANSWER_OK;
    return draft ? attest_draft_profile(&j->r) : attest_report(&j->r);
}

static const struct tool_opt verify_opts[] = {
    {.name = "evidence",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .required = true,
     .help = "an evidence file, a certificate that carries evidence, or a folder of its files"},
    {.name = "tee",
     .arg = TOOL_CHOICE,
     .meta = "TEE",
     .choices = "auto,sgx,tdx,snp,nitro,tpm,azure-snp,azure-tdx,nitro-tpm",
     .help = "the expected evidence format; default: auto"},
    {.name = "collateral",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "a folder of collateral, or Intel's as one JSON file; default: the evidence's folder"},
    {.name = "at",
     .arg = TOOL_TIME,
     .meta = "TIME",
     .help = "verify as of this time; default: now"},
    {.name = "roots",
     .arg = TOOL_DIR,
     .meta = "DIR",
     .help = "trust these root certificates (*.pem) instead of those compiled in"},
    {.name = "profile",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "verify against this profile (JSON) instead of the default requirements"},
    {.name = "draft-profile",
     .arg = TOOL_FLAG,
     .help = "print a profile that accepts this evidence"},
    {.name = "ccel",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "a TD's event log, which must replay to the quote's RTMRs"},
    {.name = "runtime-log",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the launcher's log, which names the container image"},
    {0},
};

const struct tool_cmd tool_attest[] = {
    {.verb = "verify",
     .summary = "verify evidence offline, and print its claims or the exact reason",
     .args = "",
     .opts = verify_opts,
     .example =
         "pleiad attest verify --evidence quote.bin --collateral . --at 2026-01-01T00:00:00Z",
     .run = run_verify},
    {0},
};
