#include "tools/evidence_files.h"
#include "attest/snp/snp.h"
#include "attest/tpm/tpm.h"
#include "platform/platform.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BUFFERS = 24, NAME_BYTES = 320 };
enum { EXPANSION = 4 }; /* of a file as hex in UTF-16 */

/* The folder of the evidence, and the memory of all that was read from it. */
struct folder {
    char dir[PATH_MAX];
    char *failed; /* always the file that was opened last */
    size_t used;
    struct pl_wr buffer[BUFFERS];
};

static void close_folder(struct folder *f)
{
    for (size_t i = 0; i < f->used; i++)
        pl_wr_free(&f->buffer[i]);
}

static struct pl_wr *buffer(struct folder *f, size_t max)
{
    PL_ASSERT(f->used < BUFFERS);
    f->buffer[f->used] = pl_wr_heap(max);
    return &f->buffer[f->used++];
}

static bool has(struct folder *f, const char *name)
{
    char path[PATH_MAX];
    const int n = snprintf(path, sizeof(path), "%s/%s", f->dir, name);
    return n > 0 && n < PATH_MAX && access(path, F_OK) == 0;
}

/* Reads f->failed, in any of the forms of what its name says that it is. */
static pl_err read_part(struct folder *f, struct pl_span *out, const char *name, size_t max)
{
    struct pl_wr *w = buffer(f, max);
    PL_TRY(pl_input_read_bytes(w, f->failed, EXPANSION * max));
    if (strstr(name, ".json"))
        PL_TRY(pl_input_document(w, f->failed));
    else if (strstr(name, ".pem") || strstr(name, ".der"))
        pl_input_pem(w, "CERTIFICATE");
    else
        pl_input_binary(w);
    PL_REQUIRE(w->n <= max, FILE_SIZE);
    *out = pl_wr_span(w);
    return pl_wr_end(w);
}

static pl_err load(struct folder *f, struct pl_span *out, const char *name)
{
    const int n = snprintf(f->failed, PATH_MAX, "%s/%s", f->dir, name);
    PL_REQUIRE(n > 0 && n < PATH_MAX, FILE_KIND);
    return read_part(f, out, name, PL_EVIDENCE_MAX);
}

static pl_err load_optional(struct folder *f, struct pl_span *out, const char *name)
{
    return has(f, name) ? load(f, out, name) : PL_OK;
}

/* Concatenates the certificates of those files that exist; `names` ends with NULL. */
static pl_err load_certificates(struct folder *f, struct pl_span *out, const char *const *names)
{
    struct pl_wr *der = buffer(f, PL_EVIDENCE_MAX);
    for (; *names; names++) {
        struct pl_span file = {0};
        if (!has(f, *names))
            continue;
        PL_TRY(load(f, &file, *names));
        PL_TRY(pl_certs_der(der, file));
    }
    *out = pl_wr_span(der);
    return PL_OK;
}

/* Without certificates beside it the report stays bare, and the collateral must supply them. */
static pl_err join_snp(struct folder *f, struct pl_wr *out, struct pl_span report)
{
    static const char *const names[] = {"vcek.pem",  "vcek.der", "vlek.pem", "vlek.der",
                                        "chain.pem", "ask.pem",  "ark.pem",  NULL};
    struct pl_span certificates;
    PL_TRY(load_certificates(f, &certificates, names));
    snprintf(f->failed, PATH_MAX, "%s", f->dir);
    if (certificates.n > 0)
        return pl_snp_evidence(out, report, pl_span(NULL, 0), &certificates, 1);
    pl_wr_bytes(out, report);
    return pl_wr_end(out);
}

/* {"0": "<hex>", ...}; PCRs that the quote does not select are ignored. */
static pl_err load_pcrs(struct folder *f, struct pl_span *out, const struct pl_tpm_quote *quote)
{
    const size_t bytes = pl_tpm_hash_bytes(quote->bank);
    struct pl_wr *values = buffer(f, (size_t)PL_TPM_PCRS * PL_SHA512_BYTES);
    struct pl_span text;
    char name[NAME_BYTES];
    snprintf(name, sizeof(name), "pcrs_sha%zu.json", quote->bank == PL_TPM_SHA1 ? 1 : bytes * 8);
    PL_TRY(load(f, &text, name));
    for (unsigned i = 0; i < PL_TPM_PCRS; i++) {
        const size_t before = values->n;
        struct pl_span hex = {0};
        struct pl_json j;
        if (!(quote->mask >> i & 1))
            continue;
        snprintf(name, sizeof(name), "%u", i);
        pl_json_init(&j, pl_json_member(text, name));
        PL_REQUIRE(pl_json_plain(&j, &hex) && pl_decode_hex(values, hex) &&
                       values->n - before == bytes,
                   TPM_PCRS);
    }
    *out = pl_wr_span(values);
    return pl_wr_end(values);
}

/* STEM.sig is a TPMT_SIGNATURE. Azure's tools save the bare RSA signature instead. */
static pl_err load_signature(struct folder *f, struct pl_span *out, const char *quote_name)
{
    const char *dot = strrchr(quote_name, '.');
    const int stem = (int)(dot ? (size_t)(dot - quote_name) : strlen(quote_name));
    char name[NAME_BYTES];
    struct pl_span bare;
    snprintf(name, sizeof(name), "%.*s_rsassa_sha256.sig", stem, quote_name);
    if (!has(f, name)) {
        snprintf(name, sizeof(name), "%.*s.sig", stem, quote_name);
        return load(f, out, name);
    }
    PL_TRY(load(f, &bare, name));
    PL_REQUIRE(bare.n <= PL_RSA_BYTES_MAX, TPM_SIGNATURE);
    struct pl_wr *w = buffer(f, PL_EVIDENCE_MAX);
    pl_wr_bytes(w, PL_LIT("\x00\x14\x00\x0b"));
    pl_wr_be16(w, (uint16_t)bare.n);
    pl_wr_bytes(w, bare);
    *out = pl_wr_span(w);
    return pl_wr_end(w);
}

static pl_err load_azure(struct folder *f, struct pl_tpm_parts *parts)
{
    struct pl_span hcl, report;
    PL_TRY(load(f, &hcl, "hcl_report.bin"));
    PL_TRY(pl_hcl_parse(&report, &parts->runtime_data, hcl));
    if (report.n == 0)
        return load(f, &parts->hardware, "td_quote.bin");
    struct pl_wr *w = buffer(f, PL_EVIDENCE_MAX);
    PL_TRY(join_snp(f, w, report));
    parts->hardware = pl_wr_span(w);
    return PL_OK;
}

static pl_err join_tpm(struct folder *f, struct pl_wr *out, struct pl_span attest, const char *name)
{
    static const char *const chain[] = {"ak_cert.der", "ak_cert.pem", "ak_intermediate.der",
                                        "ak_intermediates.pem", NULL};
    struct pl_tpm_parts parts = {.quote = attest};
    struct pl_tpm_quote quote;
    PL_TRY(pl_tpm_quote_parse(&quote, attest));
    PL_TRY(load_signature(f, &parts.signature, name));
    PL_TRY(load_pcrs(f, &parts.pcrs, &quote));
    PL_TRY(load_optional(f, &parts.ak, "ak_pub.tpmt_public"));
    PL_TRY(load_optional(f, &parts.event_log, "eventlog.bin"));
    if (has(f, "hcl_report.bin"))
        PL_TRY(load_azure(f, &parts));
    else
        PL_TRY(load_certificates(f, &parts.certificates, chain));
    snprintf(f->failed, PATH_MAX, "%s", f->dir);
    return pl_tpm_evidence(out, &parts);
}

/* Sets f->dir, and f->failed to the main file, whose base name is *out_name. */
static pl_err locate(struct folder *f, const char **out_name, const char *path)
{
    static const char *const usual[] = {"tpm_quote.attest", "quote_sha256.attest", "document.cbor",
                                        "quote.attest",     "report.bin",          "cert.der",
                                        "quote.bin",        "td_quote.bin"};
    struct stat st;
    const char *slash = strrchr(path, '/');
    PL_REQUIRE(snprintf(f->failed, PATH_MAX, "%s", path) < PATH_MAX, FILE_KIND);
    if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode)) {
        snprintf(f->dir, sizeof(f->dir), "%.*s", slash ? (int)(slash - path) : 1,
                 slash ? path : ".");
        *out_name = slash ? slash + 1 : path;
        return PL_OK;
    }
    snprintf(f->dir, sizeof(f->dir), "%s", path);
    for (size_t i = 0; i < sizeof(usual) / sizeof(*usual); i++) {
        if (has(f, usual[i])) {
            *out_name = usual[i];
            snprintf(f->failed, PATH_MAX, "%s/%s", path, usual[i]);
            return PL_OK;
        }
    }
    return PL_FAIL(EVIDENCE_UNKNOWN);
}

pl_err tool_evidence_read(struct pl_wr *out, const char *path, size_t max,
                          char failed[static PATH_MAX])
{
    struct folder f PL_CLEANUP(close_folder) = {0};
    const char *name = NULL;
    f.failed = failed;
    PL_TRY(locate(&f, &name, path));
    struct pl_span bytes;
    PL_TRY(read_part(&f, &bytes, "evidence", max));
    if (bytes.n >= 4 && memcmp(bytes.p, "\xffTCG", 4) == 0)
        return join_tpm(&f, out, bytes, name);
    if (bytes.n == PL_SNP_REPORT_BYTES && pl_evidence_tee(bytes) == PL_TEE_SNP)
        return join_snp(&f, out, bytes);
    pl_wr_bytes(out, bytes);
    return pl_wr_end(out);
}
