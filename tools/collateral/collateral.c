/* pleiad collateral: keeps a folder of the vendors' certificates, CRLs and TCB info current. */
#include "tools/collateral/collateral.h"

#include "attest/snp/snp.h"
#include "attest/tpm/tpm.h"
#include "platform/platform.h"
#include "tools/attest.h"
#include "tools/constellation/constellation.h"
#include "platform/input/input.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define OWN_EVIDENCE "machine.evidence" /* in the folder; see pleiad-collateral.service */

enum { FMSPC_DIGITS = 12, DAY_S = 24 * 3600, TIMEOUT_S = 30, FILE_BYTES = 2 * PL_EVIDENCE_MAX };

/* ---- The folder and the service ---- */

pl_err collateral_path(char out[static PATH_MAX], const char *dir, const char *name)
{
    PL_REQUIRE(snprintf(out, PATH_MAX, "%s/%s", dir, name) < PATH_MAX, FILE_KIND);
    return PL_OK;
}

static const char *const url_option[] = {
    [VENDOR_INTEL] = "intel-url", [VENDOR_AMD] = "amd-url", "url"};

const char *collateral_cache(const struct collateral_job *j, enum collateral_vendor vendor)
{
    const char *own = tool_text(j->t, url_option[vendor]);
    return own ? own : tool_text(j->t, "url");
}

pl_err collateral_get(struct collateral_job *j, enum collateral_vendor vendor, const char *base,
                      const char *path, struct pl_http_call request)
{
    const char *cache = collateral_cache(j, vendor), *url = cache ? cache : base;
    /* If only the other vendor has a cache, --tls-ca is for that cache. */
    const bool has_cache = collateral_cache(j, VENDOR_INTEL) || collateral_cache(j, VENDOR_AMD);
    j->fetcher.http = has_cache && !cache ? j->system_http : j->http;
    /* Intel's own configuration names a PCCS with this path included. */
    const char *api = strstr(url, "/sgx/certification/");
    size_t n = api ? (size_t)(api - url) : strlen(url);
    while (n > 0 && url[n - 1] == '/')
        n--;
    PL_REQUIRE(snprintf(j->failed, PATH_MAX, "%.*s%s", (int)n, url, path) < PATH_MAX,
               FETCH_REFUSED);
    request.url = j->failed;
    return tool_fetch(&j->fetcher, request);
}

static pl_err write_files(struct collateral_job *j, const char *folder,
                          const struct collateral_file *files, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        PL_TRY(collateral_path(j->failed, folder, files[i].name));
        PL_TRY(pl_file_write(j->failed, files[i].bytes, 0644, PL_FILE_REPLACE));
    }
    return PL_OK;
}

static void discard(const char *folder, const struct collateral_file *files, size_t n)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < n; i++)
        if (collateral_path(path, folder, files[i].name) == PL_OK)
            (void)unlink(path);
    (void)rmdir(folder);
}

pl_err collateral_store(struct collateral_job *j, const char *folder,
                        const struct collateral_file *files, size_t n)
{
    char hidden[PATH_MAX]; /* readers skip names that start with a dot */
    if (tool_exists(folder))
        return write_files(j, folder, files, n);
    memcpy(j->failed, j->dir, PATH_MAX);
    PL_TRY(collateral_path(hidden, j->dir, ".new-XXXXXX"));
    PL_REQUIRE(mkdir(j->dir, 0755) == 0 || errno == EEXIST, FILE_IO);
    PL_REQUIRE(mkdtemp(hidden), FILE_IO);
    pl_err e = write_files(j, hidden, files, n);
    if (e == PL_OK && (chmod(hidden, 0755) != 0 || rename(hidden, folder) != 0))
        e = PL_FAIL(FILE_IO);
    if (e != PL_OK)
        discard(hidden, files, n);
    return e == PL_OK ? pl_folder_sync(folder) : e;
}

pl_err collateral_note_renewal(struct collateral_job *j, const char *folder)
{
    char line[PL_TIME_LEN + 1];
    int64_t now_s = 0; /* not that of --at */
    PL_TRY(pl_clock_wall(&now_s));
    pl_time_format(line, now_s);
    line[PL_TIME_LEN] = '\n';
    return write_files(j, folder, &(struct collateral_file){PL_TRUST_RENEWED, PL_ARR(line)}, 1);
}

static void job_end(struct collateral_job **j)
{
    if (!*j)
        return;
    pl_http_close((*j)->http);
    pl_http_close((*j)->system_http);
    pl_trust_free((*j)->stored);
    tool_root_set_free(&(*j)->intel);
    tool_root_set_free(&(*j)->amd);
    pl_crypto_free((*j)->crypto);
    free(*j);
}

static int load_stored(struct collateral_job *j, bool may_be_empty)
{
    const char *bad = j->dir;
    pl_trust_free(j->stored);
    pl_err e = pl_trust_load(&j->stored, j->crypto, &j->intel.roots, j->dir, &bad);
    if (may_be_empty && (!tool_exists(j->dir) || pl_err_code(e) == PL_E_TRUST_EMPTY))
        e = pl_trust_load(&j->stored, j->crypto, &j->intel.roots, NULL, NULL);
    return e == PL_OK ? TOOL_DONE : tool_fail(j->t, bad, e);
}

static pl_err find_folder(struct collateral_job *j, bool make_home)
{
    const char *given = tool_text(j->t, "collateral");
    struct tool_home home;
    if (given) {
        PL_REQUIRE(snprintf(j->dir, PATH_MAX, "%s", given) < PATH_MAX, FILE_KIND);
        return PL_OK;
    }
    PL_TRY(tool_home(&home, j->t, make_home));
    tool_path(j->dir, &home, "collateral");
    return PL_OK;
}

static int job_begin(struct collateral_job **out, struct tool *t, bool may_be_empty)
{
    struct collateral_job *j = calloc(1, sizeof(*j));
    *out = j;
    if (!j)
        return tool_fail(t, "collateral", PL_FAIL(NO_MEMORY));
    j->t = t;
    pl_err e = pl_crypto_new(&j->crypto);
    if (e == PL_OK)
        e = pl_clock_wall(&j->now_s);
    if (e == PL_OK)
        e = find_folder(j, may_be_empty);
    if (e != PL_OK)
        return tool_fail(t, "collateral", e);
    j->now_s = tool_time(t, "at", j->now_s);
    int code = tool_root_set_load(t, &j->intel, j->crypto, PL_TEE_SGX);
    if (code == TOOL_DONE)
        code = tool_root_set_load(t, &j->amd, j->crypto, PL_TEE_SNP);
    return code == TOOL_DONE ? load_stored(j, may_be_empty) : code;
}

/* ---- What to fetch ---- */

int collateral_outcome(const struct collateral_job *j, pl_err e)
{
    if (e == PL_OK)
        return TOOL_DONE;
    if (*j->fetcher.detail)
        tool_fail_with(j->t, j->failed, e, "%s", j->fetcher.detail);
    else
        tool_fail(j->t, j->failed, e);
    return pl_err_code(e) == PL_E_FETCH_UNREACHABLE ? TOOL_UNREACHABLE : TOOL_REFUSED;
}

/* The quote or report inside a certificate, a runtime log or Azure's evidence. */
static pl_err hardware_evidence(struct collateral_job *j, struct pl_span *out, struct pl_wr *file)
{
    struct pl_ratls cert;
    struct pl_tpm_parts parts;
    const bool is_cert = attest_is_certificate(file);
    if (is_cert)
        PL_TRY(pl_ratls_parse(j->crypto, &cert, pl_wr_span(file), PL_RATLS_OFFLINE));
    *out = pl_runtime_split(is_cert ? cert.evidence[0].evidence : pl_wr_span(file), NULL);
    if (pl_tpm_parts_parse(&parts, *out) == PL_OK && parts.hardware.n > 0)
        *out = parts.hardware;
    PL_REQUIRE(pl_evidence_tee(*out) != PL_TEE_NONE, EVIDENCE_UNKNOWN);
    return PL_OK;
}

int collateral_read_evidence(struct collateral_job *j, struct pl_span *out, struct pl_wr *file,
                             const char *origin, bool is_vault)
{
    const unsigned timeout_ms = 1000 * (unsigned)tool_number(j->t, "timeout", TIMEOUT_S);
    char endpoint[128];
    if (is_vault && !endpoint_of(endpoint, origin))
        return tool_usage(j->t, "%s is not an address; give HOST or HOST:PORT", origin);
    snprintf(j->failed, sizeof(j->failed), "%s", is_vault ? endpoint : origin);
    *file = is_vault ? pl_wr_heap(FILE_BYTES) : (struct pl_wr){0};
    pl_err e = is_vault ? collateral_vault_certificate(j, file, endpoint, timeout_ms)
                        : pl_input_read_bytes(file, origin, FILE_BYTES);
    if (e == PL_OK)
        e = hardware_evidence(j, out, file);
    return e == PL_OK ? -1 : tool_fail(j->t, j->failed, e);
}

static int fetch_for_evidence(struct collateral_job *j, struct pl_span evidence)
{
    struct pl_collateral_info want;
    const enum pl_tee tee = pl_evidence_tee(evidence);
    if (tee == PL_TEE_SNP && evidence.n >= PL_SNP_REPORT_BYTES)
        return collateral_outcome(j,
                                  collateral_fetch_amd(j, tool_text(j->t, "product"),
                                                       pl_span(evidence.p, PL_SNP_REPORT_BYTES)));
    if (tee != PL_TEE_SGX && tee != PL_TEE_TDX)
        return tool_usage(j->t, "%s evidence has no collateral to fetch", pl_tee_text(tee));
    const pl_err e = pl_collateral_wanted(&want, evidence);
    return collateral_outcome(j, e == PL_OK ? collateral_fetch_intel(j, &want) : e);
}

static int fetch_for(struct collateral_job *j, const char *origin, bool is_vault)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span evidence = {0};
    const int code = collateral_read_evidence(j, &evidence, &file, origin, is_vault);
    return code >= 0 ? code : fetch_for_evidence(j, evidence);
}

static int fetch_family(struct collateral_job *j, const char *fmspc)
{
    const char *tee = tool_text(j->t, "tee"), *ca = tool_text(j->t, "ca");
    struct pl_collateral_info want = {.platform_ca = !ca || strcmp(ca, "platform") == 0};
    if (!tee || strcmp(tee, "snp") == 0)
        return tool_usage(j->t, "--fmspc needs --tee sgx or --tee tdx");
    if (strlen(fmspc) != FMSPC_DIGITS || strspn(fmspc, "0123456789abcdefABCDEF") != FMSPC_DIGITS)
        return tool_usage(j->t, "--fmspc is 12 hex digits, such as 00806f050000");
    want.tee = pl_tee_parse(pl_span_str(tee));
    for (size_t i = 0; i < FMSPC_DIGITS; i++)
        want.family[i] = (char)tolower((unsigned char)fmspc[i]);
    return collateral_outcome(j, collateral_fetch_intel(j, &want));
}

static bool selected(const struct collateral_job *j, enum pl_tee tee)
{
    return !tool_text(j->t, "tee") || strcmp(tool_text(j->t, "tee"), pl_tee_text(tee)) == 0;
}

static int worse(int a, int b) { return a > b ? a : b; }

/* Returns -1 if the folder has no evidence of this machine, or --tee excludes it. */
static int fetch_for_machine(struct collateral_job *j)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span evidence = {0};
    char path[PATH_MAX];
    if (collateral_path(path, j->dir, OWN_EVIDENCE) != PL_OK || !tool_exists(path))
        return -1;
    const int code = collateral_read_evidence(j, &evidence, &file, path, false);
    if (code >= 0 || !selected(j, pl_evidence_tee(evidence)))
        return code;
    return fetch_for_evidence(j, evidence);
}

static bool holds_product(const struct collateral_job *j, const char *product)
{
    char name[32], folder[PATH_MAX];
    snprintf(name, sizeof(name), "snp-%s", product);
    return collateral_path(folder, j->dir, name) == PL_OK && tool_exists(folder);
}

static bool wants_product(const struct collateral_job *j, const char *product)
{
    const char *named = tool_text(j->t, "product");
    if (named && strcmp(named, product) == 0)
        return true;
    return selected(j, PL_TEE_SNP) && holds_product(j, product);
}

/* A family that fails does not keep the others from being renewed. This machine comes first, since
 * its product does not count as renewed without its VCEK. */
static int renew_all(struct collateral_job *j)
{
    int code = fetch_for_machine(j);
    for (size_t i = 0; i < j->stored->n; i++) {
        const struct pl_collateral_info want =
            pl_collateral_info(pl_trust_entry_collateral(j->stored->read[i]));
        if (selected(j, want.tee))
            code = worse(code, collateral_outcome(j, collateral_fetch_intel(j, &want)));
    }
    for (size_t i = 0; i < AMD_PRODUCTS; i++)
        if (wants_product(j, amd_products[i]))
            code = worse(code, collateral_outcome(
                                   j, collateral_fetch_amd(j, amd_products[i], pl_span(NULL, 0))));
    if (code < 0)
        return tool_usage(j->t,
                          "%s has nothing to renew; name a platform with --vault, --evidence, "
                          "--fmspc or --product",
                          j->dir);
    return code;
}

static int fetch(struct collateral_job *j)
{
    const char *evidence = tool_text(j->t, "evidence"), *fmspc = tool_text(j->t, "fmspc"),
               *product = tool_text(j->t, "product");
    if (fmspc && (evidence || product))
        return tool_usage(j->t, "--fmspc excludes --evidence and --product");
    if (tool_nth(j->t, "vault", 0) && (fmspc || evidence))
        return tool_usage(j->t, "--vault excludes --evidence and --fmspc");
    int code = -1;
    for (unsigned i = 0; tool_nth(j->t, "vault", i); i++)
        code = worse(code, fetch_for(j, tool_nth(j->t, "vault", i), true));
    for (unsigned i = 0; tool_nth(j->t, "evidence", i); i++)
        code = worse(code, fetch_for(j, tool_nth(j->t, "evidence", i), false));
    if (code >= 0)
        return code;
    return fmspc ? fetch_family(j, fmspc) : renew_all(j);
}

/* In a timer's options, anything that narrows the renewal lets the rest of the folder expire. */
static void note_skipped(const struct collateral_job *j)
{
    static const char text[] = "%s %s was not renewed; to renew it, leave out --vault, --evidence, "
                               "--fmspc and --tee";
    for (size_t i = 0; i < j->stored->n; i++) {
        const struct pl_collateral_info info =
            pl_collateral_info(pl_trust_entry_collateral(j->stored->read[i]));
        if (!j->intel_renewed[i])
            tool_note(j->t, text, pl_tee_text(info.tee), info.family);
    }
    for (size_t i = 0; i < AMD_PRODUCTS; i++)
        if (!j->amd_renewed[i] && holds_product(j, amd_products[i]))
            tool_note(j->t, text, "snp", amd_products[i]);
}

static int begin_online(struct collateral_job **out, struct tool *t)
{
    struct pl_http_options options = {.timeout_s = (long)tool_number(t, "timeout", TIMEOUT_S)};
    for (size_t i = 0; i < sizeof(url_option) / sizeof(*url_option); i++) {
        const char *url = tool_text(t, url_option[i]);
        if (url && strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0) {
            tool_usage(t, "--%s starts with https:// or http://", url_option[i]);
            return TOOL_USAGE;
        }
    }
    const int code = job_begin(out, t, true);
    if (code != TOOL_DONE)
        return code;
    PL_ASSERT(*out);
    (*out)->fetcher =
        (struct tool_fetcher){.t = t, .retries = (unsigned)tool_number(t, "retries", 4)};
    pl_err e = pl_http_open(&(*out)->system_http, options);
    options.ca_file = tool_text(t, "tls-ca");
    if (e == PL_OK)
        e = pl_http_open(&(*out)->http, options);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, "collateral", e);
}

static int check_fetch_options(const struct tool *t)
{
    static const char *const storing[] = {"tee", "fmspc", "ca", "update", "product", "vlek"};
    if (!tool_flag(t, "preview") && (tool_text(t, "tcb") || tool_text(t, "metrics")))
        return tool_usage(t, "--tcb and --metrics go with --preview");
    for (size_t i = 0; i < sizeof(storing) / sizeof(*storing); i++)
        if (tool_flag(t, "preview") && tool_text(t, storing[i]))
            return tool_usage(t, "--%s does not go with --preview", storing[i]);
    return TOOL_DONE;
}

static int run_fetch(struct tool *t)
{
    struct collateral_job *j PL_CLEANUP(job_end) = NULL;
    int code = check_fetch_options(t);
    if (code == TOOL_DONE)
        code = begin_online(&j, t);
    if (code == TOOL_DONE && tool_flag(t, "preview"))
        return collateral_preview(j);
    if (code == TOOL_DONE)
        code = fetch(j);
    if (code == TOOL_DONE)
        note_skipped(j);
    if (code == TOOL_DONE)
        code = load_stored(j, false);
    if (code == TOOL_DONE && collateral_status(j, 0) != TOOL_DONE)
        tool_note(t, "some collateral in %s is not valid now", j->dir);
    return code;
}

static int run_status(struct tool *t)
{
    struct collateral_job *j PL_CLEANUP(job_end) = NULL;
    const int code = job_begin(&j, t, false);
    return code == TOOL_DONE ? collateral_status(j, (int64_t)tool_number(t, "days", 0) * DAY_S)
                             : code;
}

#define FOLDER_OPTS                                                                                \
    {.name = "collateral",                                                                         \
     .arg = TOOL_DIR,                                                                              \
     .meta = "DIR",                                                                                \
     .help = "the collateral folder; default: collateral in the home"},                            \
        {.name = "roots",                                                                          \
         .arg = TOOL_DIR,                                                                          \
         .meta = "DIR",                                                                            \
         .help = "trust these root certificates (*.pem) instead of those compiled in"},            \
        {.name = "at",                                                                             \
         .arg = TOOL_TIME,                                                                         \
         .meta = "TIME",                                                                           \
         .help = "judge validity at this time; default: now"},                                     \
        TOOL_HOME_OPT

/* clang-format off */
#define SERVICE_OPTS                                                                               \
    {.name = "url",                                                                                \
     .arg = TOOL_TEXT,                                                                             \
     .meta = "URL",                                                                                \
     .help = "send every request to this PCCS or KDS cache instead of the vendor"},                \
    {.name = "intel-url",                                                                          \
     .arg = TOOL_TEXT,                                                                             \
     .meta = "URL",                                                                                \
     .help = "send the requests for Intel's collateral to this PCCS"},                             \
    {.name = "amd-url",                                                                            \
     .arg = TOOL_TEXT,                                                                             \
     .meta = "URL",                                                                                \
     .help = "send the requests for AMD's collateral to this KDS cache"},                          \
    {.name = "tls-ca",                                                                             \
     .arg = TOOL_FILE,                                                                             \
     .meta = "FILE",                                                                               \
     .help = "CA certificates for HTTPS instead of the system's"},                                 \
    {.name = "retries",                                                                            \
     .arg = TOOL_NUMBER,                                                                           \
     .meta = "N",                                                                                  \
     .max = 20,                                                                                    \
     .help = "further attempts for each request; default: 4"},                                     \
    {.name = "timeout",                                                                            \
     .arg = TOOL_NUMBER,                                                                           \
     .meta = "SECONDS",                                                                            \
     .min = 1,                                                                                     \
     .max = 600,                                                                                   \
     .help = "limit for one attempt; default: 30"}
/* clang-format on */

static const struct tool_opt fetch_opts[] = {
    {.name = "vault",
     .arg = TOOL_TEXT,
     .meta = "ADDRESS",
     .repeats = true,
     .help = "fetch what the evidence of this running vault needs"},
    {.name = "evidence",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .repeats = true,
     .help = "fetch what this quote, report or certificate needs"},
    {.name = "tee",
     .arg = TOOL_CHOICE,
     .meta = "TEE",
     .choices = "sgx,tdx,snp",
     .help = "the TEE of --fmspc, or the only one to renew"},
    {.name = "fmspc",
     .arg = TOOL_TEXT,
     .meta = "HEX",
     .help = "fetch for this Intel platform family"},
    {.name = "ca",
     .arg = TOOL_CHOICE,
     .meta = "CA",
     .choices = "platform,processor",
     .help = "the issuer of that family's PCK certificates; default: platform"},
    {.name = "update",
     .arg = TOOL_CHOICE,
     .meta = "STREAM",
     .choices = "standard,early",
     .help = "Intel's stream of TCB updates; default: standard"},
    {.name = "product",
     .arg = TOOL_CHOICE,
     .meta = "NAME",
     .choices = "Milan,Genoa,Turin",
     .help = "also fetch for this AMD product; needed with a version 2 report"},
    {.name = "vlek", .arg = TOOL_FLAG, .help = "also fetch AMD's chain for VLEKs"},
    {.name = "preview",
     .arg = TOOL_FLAG,
     .help = "store nothing, and say whether Intel's next rating will lock clients out"},
    {.name = "tcb",
     .arg = TOOL_TEXT,
     .meta = "STATUS",
     .repeats = true,
     .help =
         "with --preview: count this status as accepted; default: what the constellation accepts"},
    {.name = "metrics",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "with --preview: also write the result for node_exporter's textfile collector"},
    SERVICE_OPTS,
    FOLDER_OPTS,
    {0},
};

static const struct tool_opt status_opts[] = {
    {.name = "days",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .max = 3650,
     .help = "also fail when something expires within N days"},
    FOLDER_OPTS,
    {0},
};

const struct tool_cmd tool_collateral[] = {
    {.verb = "fetch",
     .summary = "download and verify collateral for a platform, or renew all in the folder",
     .args = "",
     .opts = fetch_opts,
     .example = "pleiad collateral fetch --evidence quote.bin --collateral /etc/pleiad/collateral",
     .run = run_fetch},
    {.verb = "status",
     .summary = "list the collateral in a folder and when it expires",
     .args = "",
     .opts = status_opts,
     .example = "pleiad collateral status --collateral /etc/pleiad/collateral --days 7",
     .run = run_status},
    {0},
};
