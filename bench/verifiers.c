/* P12: real evidence of every TEE, with and without the cache of chains,
 * against its signatures alone: OpenSSL with keys that are decoded beforehand.
 *
 *     bench_verifiers VECTORS */
#include "attest/tpm/tpm.h"
#include "bench/bench.h"
#include "bench/kit.h"
#include "platform/trust/trust.h"
#include "tools/evidence_files.h"

#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { P384, RSA2048, RSA4096, P256, KINDS };

static struct signature {
    EVP_PKEY_CTX *verify;
    uint8_t bytes[512];
    size_t n;
} signatures[KINDS];
static const uint8_t digest[32] = {1};

/* `all` counts the signatures up to the root's key; `fresh` those that no cache can spare. */
static struct row {
    const char *name, *path;
    int64_t at_s;
    bool without_log;
    unsigned all[KINDS], fresh[KINDS];
} rows[] = {
    {"SGX quote", "sgx/phala-v3-00a067-cfg-swhard", 1751624924, false, {0, 0, 0, 5}, {0, 0, 0, 2}},
    {"TDX quote", "tdx/phala-v4-b0c06f-uptodate", 1751624191, false, {0, 0, 0, 5}, {0, 0, 0, 2}},
    {"SEV-SNP report", "snp/genoa-v5-oak", 1781913600, false, {1, 0, 2}, {1, 0, 0}},
    {"Nitro document", "nitro/prod-veracruz-2022", 1668034320, false, {5, 0, 0}, {1, 0, 0}},
    {"TPM quote", "tpm/gce-cos-85-nonce9009", 1781913600, true, {0, 2, 1}, {0, 1, 0}},
    {"TPM quote and 44 events",
     "tpm/gce-cos-85-nonce9009",
     1781913600,
     false,
     {0, 2, 1},
     {0, 1, 0}},
    {"Azure vTPM on SEV-SNP", "tpm/azure-snp-genoa", 1781913600, false, {1, 1, 2}, {1, 1, 0}},
    {"Azure vTPM on TDX", "tpm/azure-tdx-ak-chain", 1781913600, false, {0, 1, 0, 5}, {0, 1, 0, 2}},
};

static struct pl_verifier verifier;
static struct pl_span evidence;

static void prepare(struct signature *s, EVP_PKEY *key)
{
    s->n = sizeof(s->bytes);
    s->verify = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    PL_ASSERT(s->verify && EVP_PKEY_sign_init(s->verify) == 1);
    PL_ASSERT(EVP_PKEY_sign(s->verify, s->bytes, &s->n, digest, sizeof(digest)) == 1);
    PL_ASSERT(EVP_PKEY_verify_init(s->verify) == 1);
}

static void signatures_alone(void *arg)
{
    const unsigned *count = arg;
    for (size_t kind = 0; kind < KINDS; kind++) {
        const struct signature *s = &signatures[kind];
        for (unsigned i = 0; i < count[kind]; i++)
            PL_ASSERT(EVP_PKEY_verify(s->verify, s->bytes, s->n, digest, sizeof(digest)) == 1);
    }
}

static void verify(void *cache)
{
    struct pl_claims claims;
    verifier.cache = cache;
    MUST(pl_evidence_verify(&verifier, &claims, evidence, pl_report_data_unchecked()));
}

static void run(struct pl_crypto *c, struct row *row, const char *vectors)
{
    static struct pl_chain_cache cache;
    struct pl_wr read PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_wr bare PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    char path[PATH_MAX], failed[PATH_MAX], workload[128];
    snprintf(path, sizeof(path), "%s/%s", vectors, row->path);
    MUST(tool_evidence_read(&read, path, PL_EVIDENCE_MAX, failed));
    evidence = pl_wr_span(&read);
    if (row->without_log) {
        struct pl_tpm_parts parts;
        MUST(pl_tpm_parts_parse(&parts, evidence));
        parts.event_log = pl_span(NULL, 0);
        MUST(pl_tpm_evidence(&bare, &parts));
        evidence = pl_wr_span(&bare);
    }
    struct pl_trust_set *trust = NULL;
    const bool intel = strcmp(pl_tee_vendor(pl_evidence_tee(evidence)), "intel") == 0;
    MUST(pl_trust_load(&trust, c, pl_roots_builtin(), intel ? path : NULL, NULL));
    verifier = pl_trust_verifier(trust, c, NULL, (struct pl_interval){row->at_s, row->at_s});
    const struct bench_contender first[] = {{"pleiad", verify, NULL},
                                            {"floor: its signatures", signatures_alone, row->all}};
    const struct bench_contender again[] = {
        {"pleiad", verify, &cache}, {"floor: its signatures", signatures_alone, row->fresh}};
    bench_run("P12", row->name, 0, first, 2);
    snprintf(workload, sizeof(workload), "%s, its chain seen before", row->name);
    bench_run("P12", workload, 0, again, 2);
    pl_trust_free(trust);
}

int main(int argc, char **argv)
{
    if (argc != 2)
        return 2;
    struct pl_crypto *c = NULL;
    MUST(pl_crypto_new(&c));
    prepare(&signatures[P256], EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"));
    prepare(&signatures[P384], EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-384"));
    prepare(&signatures[RSA2048], EVP_RSA_gen(2048));
    prepare(&signatures[RSA4096], EVP_RSA_gen(4096));
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        run(c, &rows[i], argv[1]);
    return 0;
}
