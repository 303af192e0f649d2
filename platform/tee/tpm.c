/* A machine whose boot is measured into a TPM 2.0. Its memory is not encrypted.
 *
 * Nothing is stored in the TPM. The attestation key and the sealing key are primary keys, which the
 * TPM derives again from its seeds and a template. No object stays loaded between calls, so a
 * process that is killed leaves none behind even where there is no resource manager. */
#include "platform/tee/internal.h"
#include "platform/tee/tss.h"

#include "attest/tpm/provider.h"
#include "attest/tpm/tpm.h"
#include "platform/platform.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CERTIFICATE_VARIABLE "PLEIAD_TPM_CERTIFICATE"
#define DEFAULT_CERTIFICATE  "/etc/pleiad/tpm.pem"
#define DEFAULT_ANCHOR       "/etc/pleiad/anchor.json" /* which `pleiad luks unlock` measures */
/* Firmware, option ROMs, boot loader, Secure Boot state, and what GRUB or systemd-stub loaded. */
#define DEFAULT_PCRS      "0,2,4,7,8,9,11,12"
#define DEFAULT_INPUT_PCR "13"
#define AZURE_KEY         "0x81000003"

#define FIXED_KEY                                                                                  \
    (TPMA_OBJECT_FIXEDTPM | TPMA_OBJECT_FIXEDPARENT | TPMA_OBJECT_SENSITIVEDATAORIGIN |            \
     TPMA_OBJECT_NODA)

enum {
    PCRS = 16, /* the others can be reset without a reboot */
    PCR_BYTES = PL_SHA256_BYTES,
    RUNTIME_PCR = 15, /* attest/runtime.h */
    QUOTE_ATTEMPTS = 3,
    CERTIFICATES_BYTES = 16 * 1024,
    ENDORSEMENT_INDEX = 0x01c00002, /* of the RSA 2048 certificate */
    AZURE_REPORT_INDEX = 0x01400001,
    AZURE_CERTIFICATE_INDEX = 0x01c101d0,
    COORDINATE_BYTES = PL_P256_PUB_BYTES / 2,
};

/* The values of the selected PCRs in ascending order, and the SHA-256 of them all. */
struct pcrs {
    uint8_t value[PCRS][PCR_BYTES];
    size_t n;
    TPM2B_DIGEST digest;
};

struct tpm {
    struct pl_tss tss;
    struct pl_crypto *crypto;
    uint32_t mask;      /* bit i selects PCR i */
    unsigned input_pcr; /* holds the measured input; always selected */
    struct pcrs opened; /* at open; the sealing key belongs to these values */
    struct pcrs latest;
    TPMS_CONTEXT *saved_key; /* the attestation key, unless it is persistent */
    ESYS_TR persistent_key;
    TPMT_PUBLIC key_public;
    struct pl_wr certificates; /* DER */
};

/* ---- PCRs ---- */

/* Reads a comma-separated list of PCR numbers from an environment variable. */
static pl_err pcr_setting(uint32_t *out_mask, const char *variable, const char *otherwise)
{
    const char *text = pl_tee_setting(variable, otherwise);
    static const char separators[] = ",+ \t\r";
    *out_mask = 0;
    for (const char *p = text + strspn(text, separators); *p; p += strspn(p, separators)) {
        const size_t n = strcspn(p, separators);
        uint64_t index = 0;
        if (pl_undecimal(&index, pl_span(p, n)) != PL_OK || index >= PCRS) {
            *out_mask = 0;
            break;
        }
        *out_mask |= 1U << index;
        p += n;
    }
    if (*out_mask == 0)
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "%s must hold PCR numbers from 0 to %d, like %s",
                              variable, PCRS - 1, otherwise);
    return PL_OK;
}

static TPML_PCR_SELECTION selection_of(uint32_t mask)
{
    return (TPML_PCR_SELECTION){
        .count = 1,
        .pcrSelections = {{.hash = TPM2_ALG_SHA256,
                           .sizeofSelect = 3,
                           .pcrSelect = {(uint8_t)mask, (uint8_t)(mask >> 8)}}}};
}

/* Appends the values that one command returns, at most eight, and clears their bits in *left. */
static pl_err read_some_pcrs(struct tpm *t, struct pcrs *out, uint32_t *left)
{
    const TPML_PCR_SELECTION selection = selection_of(*left);
    TPML_DIGEST *values = NULL;
    PL_TRY(PL_TSS(&t->tss, PCR_Read, NO_SESSIONS, &selection, NULL, NULL, &values));
    const size_t before = out->n;
    for (size_t i = 0; i < values->count && *left && values->digests[i].size == PCR_BYTES; i++) {
        memcpy(out->value[out->n++], values->digests[i].buffer, PCR_BYTES);
        *left &= *left - 1;
    }
    free(values);
    if (out->n == before)
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "%s has no SHA-256 PCR bank", t->tss.address);
    return PL_OK;
}

static pl_err read_pcrs(struct tpm *t, struct pcrs *out)
{
    struct pcrs pcrs = {.digest.size = PCR_BYTES};
    for (uint32_t left = t->mask; left;)
        PL_TRY(read_some_pcrs(t, &pcrs, &left));
    PL_TRY(pl_sha256_one(t->crypto, pcrs.digest.buffer, pl_span(pcrs.value, pcrs.n * PCR_BYTES)));
    *out = pcrs;
    return PL_OK;
}

static struct pl_span input_value(const struct tpm *t)
{
    return PL_ARR(t->opened.value[__builtin_popcount(t->mask & ((1U << t->input_pcr) - 1))]);
}

/* Tests whether the input PCR was extended exactly once, with this digest. */
static pl_err holds_input(struct tpm *t, bool *out, const uint8_t *digest)
{
    static const uint8_t initial[PCR_BYTES];
    const struct pl_span parts[] = {PL_ARR(initial), pl_span(digest, PL_TEE_DIGEST_BYTES)};
    uint8_t expected[PCR_BYTES];
    PL_TRY(pl_sha256(t->crypto, expected, parts, 2));
    *out = pl_span_eq(PL_ARR(expected), input_value(t));
    return PL_OK;
}

/* ---- the connection ---- */

static void tpm_close(void *dev)
{
    struct tpm *t = dev;
    if (!t)
        return;
    pl_tss_close(&t->tss);
    pl_crypto_free(t->crypto);
    pl_wr_free(&t->certificates);
    free(t->saved_key);
    free(t);
}

static void close_pointer(struct tpm **t) { tpm_close(*t); }

/* *out must be closed even after an error. */
static pl_err connect_tpm(struct tpm **out)
{
    struct tpm *t = *out = calloc(1, sizeof(*t));
    uint32_t input = 0;
    PL_REQUIRE(t, NO_MEMORY);
    t->certificates = pl_wr_heap(CERTIFICATES_BYTES);
    PL_TRY(pcr_setting(&t->mask, "PLEIAD_TPM_PCRS", DEFAULT_PCRS));
    PL_TRY(pcr_setting(&input, "PLEIAD_TPM_INPUT_PCR", DEFAULT_INPUT_PCR));
    if (input & (input - 1))
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "PLEIAD_TPM_INPUT_PCR must be a single PCR");
    t->mask |= input;
    t->input_pcr = (unsigned)__builtin_ctz(input);
    PL_TRY(pl_crypto_new(&t->crypto));
    PL_TRY(pl_tss_open(&t->tss));
    PL_TRY(read_pcrs(t, &t->opened));
    t->latest = t->opened;
    return PL_OK;
}

static pl_err create_primary(struct tpm *t, ESYS_TR *out, ESYS_TR hierarchy,
                             const TPMT_PUBLIC *template)
{
    return PL_TSS(&t->tss, CreatePrimary, hierarchy, EMPTY_PASSWORD, &(TPM2B_SENSITIVE_CREATE){0},
                  &(TPM2B_PUBLIC){.publicArea = *template}, &(TPM2B_DATA){0},
                  &(TPML_PCR_SELECTION){0}, out, NULL, NULL, NULL, NULL);
}

/* ---- the attestation key ---- */

static pl_err read_public(struct tpm *t, ESYS_TR key)
{
    TPM2B_PUBLIC *public = NULL;
    PL_TRY(PL_TSS(&t->tss, ReadPublic, key, NO_SESSIONS, &public, NULL, NULL));
    t->key_public = public->publicArea;
    free(public);
    return PL_OK;
}

static pl_err open_persistent_key(struct tpm *t, const char *text)
{
    uint8_t bytes[sizeof(TPM2_HANDLE)];
    if (strncmp(text, "0x81", 4) != 0 ||
        pl_unhex(bytes, sizeof(bytes), pl_span_str(text + 2)) != PL_OK)
        return pl_tee_explain(PL_FAIL(TEE_SETUP),
                              "PLEIAD_TPM_KEY must be a persistent handle, like 0x81000003");
    struct pl_rd r = pl_rd(PL_ARR(bytes));
    PL_TRY(PL_TSS(&t->tss, TR_FromTPMPublic, pl_rd_be32(&r), NO_SESSIONS, &t->persistent_key));
    return read_public(t, t->persistent_key);
}

/* Changing this template would give every enrolled machine another key. */
static pl_err open_key(struct tpm *t)
{
    static const TPMT_PUBLIC template = {
        .type = TPM2_ALG_ECC,
        .nameAlg = TPM2_ALG_SHA256,
        .objectAttributes = FIXED_KEY | TPMA_OBJECT_USERWITHAUTH | TPMA_OBJECT_RESTRICTED |
                            TPMA_OBJECT_SIGN_ENCRYPT,
        .parameters.eccDetail = {.symmetric.algorithm = TPM2_ALG_NULL,
                                 .scheme = {TPM2_ALG_ECDSA, {.ecdsa = {TPM2_ALG_SHA256}}},
                                 .curveID = TPM2_ECC_NIST_P256,
                                 .kdf.scheme = TPM2_ALG_NULL},
        .unique.ecc.x = {11, "pleiad ak 1"}};
    const char *handle = pl_tee_setting("PLEIAD_TPM_KEY", NULL);
    ESYS_TR key = ESYS_TR_NONE;
    if (handle)
        return open_persistent_key(t, handle);
    PL_TRY(create_primary(t, &key, ESYS_TR_RH_ENDORSEMENT, &template));
    pl_err e = read_public(t, key);
    if (e == PL_OK)
        e = PL_TSS(&t->tss, ContextSave, key, &t->saved_key);
    pl_tss_flush(&t->tss, key);
    return e;
}

/* Appends the attestation key as a DER SubjectPublicKeyInfo. */
static pl_err put_spki(struct pl_wr *out, const TPMT_PUBLIC *key)
{
    static const uint8_t f4[] = {1, 0, 1};
    const TPMS_ECC_POINT *point = &key->unique.ecc;
    struct pl_pub pub = {.type = PL_PUB_P256};
    uint8_t spki[PL_SPKI_MAX];
    if (key->type == TPM2_ALG_RSA &&
        (key->parameters.rsaDetail.exponent == 0 || key->parameters.rsaDetail.exponent == 0x10001))
        return pl_rsa_spki(out, pl_span(key->unique.rsa.buffer, key->unique.rsa.size), PL_ARR(f4));
    if (key->type != TPM2_ALG_ECC || key->parameters.eccDetail.curveID != TPM2_ECC_NIST_P256 ||
        point->x.size > COORDINATE_BYTES || point->y.size > COORDINATE_BYTES)
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "PLEIAD_TPM_KEY must be an RSA or P-256 key");
    memcpy(pub.raw + COORDINATE_BYTES - point->x.size, point->x.buffer, point->x.size);
    memcpy(pub.raw + PL_P256_PUB_BYTES - point->y.size, point->y.buffer, point->y.size);
    pl_wr_bytes(out, pl_span(spki, pl_pub_to_spki(spki, &pub)));
    return pl_wr_end(out);
}

/* The key is only searched for in the certificates, to catch a file from another machine. */
static pl_err load_certificates(struct tpm *t, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)CERTIFICATES_BYTES);
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    pl_err e = pl_file_read(&file, path, file.max);
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "%s is missing: enrol this machine", path);
    if (e == PL_OK)
        e = pl_certs_der(&t->certificates, pl_wr_span(&file));
    if (e != PL_OK)
        return pl_tee_explain(e, "%s", path);
    PL_TRY(put_spki(&spki, &t->key_public));
    if (!memmem(t->certificates.p, t->certificates.n, spki.p, spki.n))
        return pl_tee_explain(PL_FAIL(TEE_SETUP),
                              "%s certifies the key of another TPM: enrol this machine again",
                              path);
    return PL_OK;
}

/* ---- evidence ---- */

static pl_err put_evidence(struct tpm *t, struct pl_wr *out, struct pl_span quote,
                           const TPMT_SIGNATURE *signature, const uint8_t *report_data)
{
    uint8_t signature_bytes[sizeof(TPMT_SIGNATURE)];
    uint8_t key_bytes[sizeof(TPMT_PUBLIC)];
    size_t signature_n = 0;
    size_t key_n = 0;
    PL_TRY(pl_tss_check(&t->tss, "marshal",
                        t->tss.Tss2_MU_TPMT_SIGNATURE_Marshal(
                            signature, signature_bytes, sizeof(signature_bytes), &signature_n)));
    PL_TRY(pl_tss_check(
        &t->tss, "marshal",
        t->tss.Tss2_MU_TPMT_PUBLIC_Marshal(&t->key_public, key_bytes, sizeof(key_bytes), &key_n)));
    const struct pl_tpm_parts parts = {.quote = quote,
                                       .signature = pl_span(signature_bytes, signature_n),
                                       .pcrs = pl_span(t->latest.value, t->latest.n * PCR_BYTES),
                                       .report_data =
                                           pl_span(report_data, PL_TEE_REPORT_DATA_BYTES),
                                       .ak = pl_span(key_bytes, key_n),
                                       .certificates = pl_wr_span(&t->certificates)};
    return pl_tpm_evidence(out, &parts);
}

/* A quote ends with the digest of the PCRs that it covers. */
static bool covers(const TPM2B_ATTEST *quote, const struct pcrs *pcrs)
{
    return quote->size >= PCR_BYTES && memcmp(quote->attestationData + quote->size - PCR_BYTES,
                                              pcrs->digest.buffer, PCR_BYTES) == 0;
}

/* Returns TEE_BUSY if a PCR changed between the quote and the reading of the values. */
static pl_err quote_once(struct tpm *t, struct pl_wr *out, ESYS_TR key, const uint8_t *report_data)
{
    const TPML_PCR_SELECTION selection = selection_of(t->mask);
    TPM2B_DATA qualifying = {.size = PL_SHA256_BYTES};
    TPM2B_ATTEST *quote = NULL;
    TPMT_SIGNATURE *signature = NULL;
    PL_TRY(pl_tpm_qualifying_data(t->crypto, qualifying.buffer, report_data));
    PL_TRY(PL_TSS(&t->tss, Quote, key, EMPTY_PASSWORD, &qualifying,
                  &(TPMT_SIG_SCHEME){.scheme = TPM2_ALG_NULL}, &selection, &quote, &signature));
    pl_err e = covers(quote, &t->latest) ? PL_OK : read_pcrs(t, &t->latest);
    if (e == PL_OK && !covers(quote, &t->latest))
        e = pl_tee_explain(PL_FAIL(TEE_BUSY),
                           "the PCRs keep changing, or the key does not sign with SHA-256");
    if (e == PL_OK)
        e = put_evidence(t, out, pl_span(quote->attestationData, quote->size), signature,
                         report_data);
    free(quote);
    free(signature);
    return e;
}

static pl_err tpm_evidence(void *dev, struct pl_wr *out, const uint8_t *report_data,
                           unsigned timeout_ms)
{
    struct tpm *t = dev;
    ESYS_TR loaded = ESYS_TR_NONE;
    (void)timeout_ms; /* the kernel's driver bounds each command */
    if (t->mask >> RUNTIME_PCR & 1)
        PL_TRY(pl_tee_attach_runtime_log(out));
    if (t->saved_key)
        PL_TRY(PL_TSS(&t->tss, ContextLoad, t->saved_key, &loaded));
    pl_err e = PL_FAIL(TEE_BUSY);
    for (unsigned i = 0; i < QUOTE_ATTEMPTS && pl_err_code(e) == PL_E_TEE_BUSY; i++)
        e = quote_once(t, out, t->saved_key ? loaded : t->persistent_key, report_data);
    pl_tss_flush(&t->tss, loaded);
    return e;
}

/* ---- sealing ---- */

/* The session is salted, so that the key it returns is encrypted on the bus to the TPM. */
static pl_err start_policy_session(struct tpm *t, ESYS_TR *out)
{
    static const TPMT_PUBLIC template = {
        .type = TPM2_ALG_ECC,
        .nameAlg = TPM2_ALG_SHA256,
        .objectAttributes = FIXED_KEY | TPMA_OBJECT_USERWITHAUTH | TPMA_OBJECT_DECRYPT,
        .parameters.eccDetail = {.symmetric.algorithm = TPM2_ALG_NULL,
                                 .scheme.scheme = TPM2_ALG_NULL,
                                 .curveID = TPM2_ECC_NIST_P256,
                                 .kdf.scheme = TPM2_ALG_NULL}};
    static const TPMT_SYM_DEF cipher = {TPM2_ALG_AES, {.aes = 128}, {.aes = TPM2_ALG_CFB}};
    ESYS_TR salt_key = ESYS_TR_NONE;
    PL_TRY(create_primary(t, &salt_key, ESYS_TR_RH_NULL, &template));
    pl_err e = PL_TSS(&t->tss, StartAuthSession, salt_key, ESYS_TR_NONE, NO_SESSIONS, NULL,
                      TPM2_SE_POLICY, &cipher, TPM2_ALG_SHA256, out);
    pl_tss_flush(&t->tss, salt_key);
    return e;
}

/* The TPM derives a primary key from its whole template, including the policy. Other PCR values
 * therefore give another key, and this key cannot be used under them. Changing the template would
 * make every sealed vault unreadable. */
static pl_err create_sealing_key(struct tpm *t, ESYS_TR *out, ESYS_TR session)
{
    const TPML_PCR_SELECTION selection = selection_of(t->mask);
    TPMT_PUBLIC template = {
        .type = TPM2_ALG_KEYEDHASH,
        .nameAlg = TPM2_ALG_SHA256,
        .objectAttributes = FIXED_KEY | TPMA_OBJECT_ADMINWITHPOLICY | TPMA_OBJECT_SIGN_ENCRYPT,
        .parameters.keyedHashDetail.scheme = {TPM2_ALG_HMAC, {.hmac = {TPM2_ALG_SHA256}}},
        .unique.keyedHash = {13, "pleiad seal 1"}};
    TPM2B_DIGEST *policy = NULL;
    PL_TRY(PL_TSS(&t->tss, PolicyPCR, session, NO_SESSIONS, &t->opened.digest, &selection));
    PL_TRY(PL_TSS(&t->tss, PolicyGetDigest, session, NO_SESSIONS, &policy));
    template.authPolicy = *policy;
    free(policy);
    return create_primary(t, out, ESYS_TR_RH_OWNER, &template);
}

static pl_err hmac_label(struct tpm *t, uint8_t *out, ESYS_TR key, ESYS_TR session,
                         struct pl_span label)
{
    TPM2B_MAX_BUFFER message = {.size = (UINT16)label.n};
    TPM2B_DIGEST *mac = NULL;
    memcpy(message.buffer, label.p, label.n);
    PL_TRY(PL_TSS(&t->tss, TRSess_SetAttributes, session,
                  TPMA_SESSION_ENCRYPT | TPMA_SESSION_CONTINUESESSION, UINT8_MAX));
    PL_TRY(PL_TSS(&t->tss, HMAC, key, session, ESYS_TR_NONE, ESYS_TR_NONE, &message,
                  TPM2_ALG_SHA256, &mac));
    const bool whole = mac->size == PL_TEE_SEAL_KEY_BYTES;
    if (whole)
        memcpy(out, mac->buffer, PL_TEE_SEAL_KEY_BYTES);
    pl_wipe(mac, sizeof(*mac));
    free(mac);
    PL_REQUIRE(whole, TEE_DEVICE);
    return PL_OK;
}

/* The PCRs are read last because that overwrites the decrypted response in tpm2-tss's buffer. */
static pl_err tpm_seal_key(void *dev, uint8_t *out, struct pl_span label, const char *sealer)
{
    (void)sealer;
    struct tpm *t = dev;
    ESYS_TR session = ESYS_TR_NONE;
    ESYS_TR key = ESYS_TR_NONE;
    PL_TRY(start_policy_session(t, &session));
    pl_err e = create_sealing_key(t, &key, session);
    if (e == PL_OK)
        e = hmac_label(t, out, key, session, label);
    pl_tss_flush(&t->tss, key);
    pl_tss_flush(&t->tss, session);
    return e == PL_OK ? read_pcrs(t, &t->latest) : e;
}

/* ---- the back end ---- */

static pl_err describe(struct tpm *t, struct pl_tee_self *self)
{
    static const char *const names[PCRS] = {"pcr0",  "pcr1",  "pcr2",  "pcr3", "pcr4",  "pcr5",
                                            "pcr6",  "pcr7",  "pcr8",  "pcr9", "pcr10", "pcr11",
                                            "pcr12", "pcr13", "pcr14", "pcr15"};
    uint8_t identity[PL_SHA256_BYTES];
    PL_TRY(pl_tpm_pcr_digest(t->crypto, identity, TPM2_ALG_SHA256, t->mask,
                             pl_span(t->opened.value, t->opened.n * PCR_BYTES)));
    *self =
        (struct pl_tee_self){.tee = "tpm", .format = "tpm", .seals = true, .host_readable = true};
    pl_tee_add_measurement(self, "pcr_digest", PL_ARR(identity));
    for (size_t i = 0, n = 0; i < PCRS; i++)
        if (t->mask >> i & 1)
            pl_tee_add_measurement(self, names[i], pl_span(t->opened.value[n++], PCR_BYTES));
    return PL_OK;
}

/* Most machines have a TPM, so it counts as present only on one that has been enrolled. */
static pl_err tpm_open(void **out_dev, struct pl_tee_self *self)
{
    const char *path = pl_tee_setting(CERTIFICATE_VARIABLE, NULL);
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    if (!path && !pl_tee_setting("PLEIAD_TPM", NULL) &&
        pl_tee_present(DEFAULT_CERTIFICATE) != PL_OK)
        return PL_FAIL(TEE_NONE); /* if the folder is closed to this user, the detail says so */
    PL_TRY(connect_tpm(&t));
    PL_TRY(open_key(t));
    PL_TRY(load_certificates(t, path ? path : DEFAULT_CERTIFICATE));
    PL_TRY(describe(t, self));
    const enum pl_provider provider = pl_provider_of_chain(pl_wr_span(&t->certificates));
    self->provider = provider ? pl_provider_text(provider) : NULL;
    *out_dev = t;
    t = NULL;
    return PL_OK;
}

static pl_err tpm_measured(void *dev, struct pl_tee_files *out)
{
    struct tpm *t = dev;
    uint8_t digest[PL_TEE_DIGEST_BYTES];
    bool held = true;
    PL_TRY(pl_tee_files_listed(out, digest));
    if (out->n)
        PL_TRY(holds_input(t, &held, digest));
    if (!held)
        return pl_tee_explain(PL_FAIL(TEE_UNMEASURED),
                              "PCR %u does not hold their digest alone; run `pleiad tpm measure` "
                              "on them once after each boot",
                              t->input_pcr);
    return PL_OK;
}

static bool measured_a_boot(const struct tpm *t)
{
    for (size_t i = 0; i < t->opened.n; i++)
        if (t->opened.value[i] != input_value(t).p && !pl_span_zero(PL_ARR(t->opened.value[i])))
            return true;
    return false;
}

/* A boot by passphrase leaves a random value in the input PCR. Nothing marks it as random, so only
 * a value that known files explain counts as repeatable. */
static bool input_is_repeatable(struct tpm *t)
{
    struct pl_tee_files files PL_CLEANUP(pl_tee_files_free) = {
        .mem = pl_wr_heap(PL_TEE_FILES_BYTES_MAX)};
    uint8_t digest[PL_TEE_DIGEST_BYTES];
    bool held = false;
    if (pl_span_zero(input_value(t)))
        return true;
    if (pl_tee_files_listed(&files, digest) != PL_OK)
        return false;
    if (files.n == 0 && pl_tee_files_add(&files, DEFAULT_ANCHOR) != PL_OK)
        return false;
    return pl_tee_files_digest(&files, digest) == PL_OK && holds_input(t, &held, digest) == PL_OK &&
           held;
}

static pl_err tpm_check_sealing(void *dev)
{
    struct tpm *t = dev;
    if (!measured_a_boot(t))
        return pl_tee_explain(PL_FAIL(TEE_WEAK_SEALING),
                              "the PCRs are all zero, so they fit any system that this machine "
                              "boots; enable measured boot in its firmware");
    if (!input_is_repeatable(t))
        return pl_tee_explain(PL_FAIL(TEE_UNREPEATABLE),
                              "PCR %u has an unknown value, as after a boot by passphrase; if "
                              "every boot measures files into it, list them in PLEIAD_MEASURED",
                              t->input_pcr);
    return PL_OK;
}

const struct pl_tee_backend pl_backend_tpm = {
    .name = "tpm",
    .if_absent = DEFAULT_CERTIFICATE " is missing: enrol this machine",
    .open = tpm_open,
    .close = tpm_close,
    .evidence = tpm_evidence,
    .seal_key = tpm_seal_key,
    .check_sealing = tpm_check_sealing,
    .measured = tpm_measured,
};

/* ---- enrolment ---- */

pl_err pl_tee_tpm_key(struct pl_wr *out_spki)
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    PL_TRY(connect_tpm(&t));
    PL_TRY(open_key(t));
    return put_spki(out_spki, &t->key_public);
}

pl_err pl_tee_tpm_public(struct pl_wr *out)
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    uint8_t bytes[sizeof(TPMT_PUBLIC)];
    size_t n = 0;
    PL_TRY(connect_tpm(&t));
    PL_TRY(open_key(t));
    PL_TRY(
        pl_tss_check(&t->tss, "marshal",
                     t->tss.Tss2_MU_TPMT_PUBLIC_Marshal(&t->key_public, bytes, sizeof(bytes), &n)));
    pl_wr_bytes(out, pl_span(bytes, n));
    return pl_wr_end(out);
}

pl_err pl_tee_tpm_endorsement(struct pl_wr *out)
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    ESYS_TR index = ESYS_TR_NONE;
    PL_TRY(connect_tpm(&t));
    PL_TRY(PL_TSS(&t->tss, TR_FromTPMPublic, ENDORSEMENT_INDEX, NO_SESSIONS, &index));
    return pl_tss_nv_read(&t->tss, out, index, index, 0);
}

/* Only the paravisor knows the passwords of its indices, but the owner may read them. It defines
 * the report's index again at each boot, so no earlier system can have written it. */
static pl_err read_paravisor(struct tpm *t, struct pl_wr *out_report,
                             struct pl_span *out_runtime_data)
{
    struct pl_span hardware;
    ESYS_TR index = ESYS_TR_NONE;
    PL_TRY(PL_TSS(&t->tss, TR_FromTPMPublic, AZURE_REPORT_INDEX, NO_SESSIONS, &index));
    PL_TRY(pl_tss_nv_read(&t->tss, out_report, ESYS_TR_RH_OWNER, index, TPMA_NV_PLATFORMCREATE));
    PL_TRY(pl_hcl_parse(&hardware, out_runtime_data, pl_wr_span(out_report)));
    PL_TRY(PL_TSS(&t->tss, TR_FromTPMPublic, AZURE_CERTIFICATE_INDEX, NO_SESSIONS, &index));
    PL_TRY(pl_tss_nv_read(&t->tss, &t->certificates, ESYS_TR_RH_OWNER, index, 0));
    return open_persistent_key(t, AZURE_KEY);
}

pl_err pl_tee_tpm_proof(struct pl_wr *out, struct pl_span request)
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    struct pl_wr report PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct pl_provider_proof proof = {0};
    uint8_t binding[PL_REPORT_DATA_BYTES];
    PL_TRY(pl_proof_read_request(&proof, request));
    PL_TRY(pl_tee_tpm_key(&spki));
    proof.spki = pl_wr_span(&spki);
    PL_TRY(connect_tpm(&t));
    if (proof.provider == PL_PROVIDER_AZURE)
        PL_TRY(read_paravisor(t, &report, &proof.runtime_data));
    else if (proof.provider == PL_PROVIDER_GOOGLE)
        PL_TRY(open_key(t));
    PL_TRY(pl_proof_binding(t->crypto, binding, &proof));
    pl_wr_be16(out, (uint16_t)proof.runtime_data.n);
    pl_wr_bytes(out, proof.runtime_data);
    return proof.provider == PL_PROVIDER_AWS ? pl_nitro_tpm_document(out, binding)
                                             : tpm_evidence(t, out, binding, 0);
}

/* Template L-1 of the TCG EK Credential Profile. `session` is made to satisfy its policy. */
static pl_err create_endorsement_key(struct tpm *t, ESYS_TR *out, ESYS_TR session)
{
    TPMT_PUBLIC template = {
        .type = TPM2_ALG_RSA,
        .nameAlg = TPM2_ALG_SHA256,
        .objectAttributes = (FIXED_KEY & ~TPMA_OBJECT_NODA) | TPMA_OBJECT_ADMINWITHPOLICY |
                            TPMA_OBJECT_RESTRICTED | TPMA_OBJECT_DECRYPT,
        .parameters.rsaDetail = {.symmetric = {TPM2_ALG_AES, {.aes = 128}, {.aes = TPM2_ALG_CFB}},
                                 .scheme.scheme = TPM2_ALG_NULL,
                                 .keyBits = 2048},
        .unique.rsa.size = 256};
    TPM2B_DIGEST *policy = NULL;
    PL_TRY(PL_TSS(&t->tss, PolicySecret, ESYS_TR_RH_ENDORSEMENT, session, EMPTY_PASSWORD, NULL,
                  NULL, NULL, 0, NULL, NULL));
    PL_TRY(PL_TSS(&t->tss, PolicyGetDigest, session, NO_SESSIONS, &policy));
    template.authPolicy = *policy;
    free(policy);
    return create_primary(t, out, ESYS_TR_RH_ENDORSEMENT, &template);
}

static pl_err read_credential(TPM2B_ID_OBJECT *out_object, TPM2B_ENCRYPTED_SECRET *out_seed,
                              struct pl_span credential)
{
    struct pl_rd r = pl_rd(credential);
    out_object->size = pl_rd_be16(&r);
    PL_REQUIRE(out_object->size <= sizeof(out_object->credential), TPM_FORMAT);
    pl_rd_copy(&r, out_object->credential, out_object->size);
    out_seed->size = pl_rd_be16(&r);
    PL_REQUIRE(out_seed->size <= sizeof(out_seed->secret), TPM_FORMAT);
    pl_rd_copy(&r, out_seed->secret, out_seed->size);
    PL_REQUIRE(pl_rd_end(&r) == PL_OK, TPM_FORMAT);
    return PL_OK;
}

pl_err pl_tee_tpm_activate(struct pl_wr *out, struct pl_span credential)
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    TPM2B_ID_OBJECT object = {0};
    TPM2B_ENCRYPTED_SECRET seed = {0};
    TPM2B_DIGEST *secret = NULL;
    ESYS_TR session = ESYS_TR_NONE;
    ESYS_TR endorsement = ESYS_TR_NONE;
    ESYS_TR loaded = ESYS_TR_NONE;
    PL_TRY(read_credential(&object, &seed, credential));
    PL_TRY(connect_tpm(&t));
    PL_TRY(open_key(t));
    PL_TRY(start_policy_session(t, &session));
    pl_err e = create_endorsement_key(t, &endorsement, session);
    if (e == PL_OK && t->saved_key)
        e = PL_TSS(&t->tss, ContextLoad, t->saved_key, &loaded);
    if (e == PL_OK)
        e = PL_TSS(&t->tss, ActivateCredential, t->saved_key ? loaded : t->persistent_key,
                   endorsement, ESYS_TR_PASSWORD, session, ESYS_TR_NONE, &object, &seed, &secret);
    if (secret)
        pl_wr_bytes(out, pl_span(secret->buffer, secret->size));
    free(secret);
    pl_tss_flush(&t->tss, loaded);
    pl_tss_flush(&t->tss, endorsement);
    pl_tss_flush(&t->tss, session);
    return e == PL_OK ? pl_wr_end(out) : e;
}

static pl_err measure_once(struct tpm *t, const uint8_t *digest, const char *remedy)
{
    TPML_DIGEST_VALUES values = {.count = 1, .digests = {{.hashAlg = TPM2_ALG_SHA256}}};
    bool held = false;
    PL_TRY(holds_input(t, &held, digest));
    if (held)
        return PL_OK;
    if (!pl_span_zero(input_value(t)))
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "PCR %u already holds something else: %s",
                              t->input_pcr, remedy);
    memcpy(values.digests[0].digest.sha256, digest, PL_TEE_DIGEST_BYTES);
    return PL_TSS(&t->tss, PCR_Extend, ESYS_TR_PCR0 + t->input_pcr, EMPTY_PASSWORD, &values);
}

pl_err pl_tee_tpm_measure(const uint8_t digest[static PL_TEE_DIGEST_BYTES])
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    PL_TRY(connect_tpm(&t));
    return measure_once(t, digest, "reboot, or set PLEIAD_TPM_INPUT_PCR to an unused PCR");
}

pl_err pl_tee_tpm_measure_runtime(const uint8_t digest[static PL_TEE_DIGEST_BYTES])
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    PL_TRY(connect_tpm(&t));
    t->input_pcr = RUNTIME_PCR;
    t->mask = 1U << RUNTIME_PCR;
    PL_TRY(read_pcrs(t, &t->opened));
    return measure_once(t, digest, PL_TEE_ONE_IMAGE);
}

pl_err pl_tee_tpm_invalidate(void)
{
    struct tpm *t PL_CLEANUP(close_pointer) = NULL;
    TPML_DIGEST_VALUES values = {.count = 1, .digests = {{.hashAlg = TPM2_ALG_SHA256}}};
    PL_TRY(connect_tpm(&t));
    PL_TRY(pl_entropy(values.digests[0].digest.sha256, PCR_BYTES));
    return PL_TSS(&t->tss, PCR_Extend, ESYS_TR_PCR0 + t->input_pcr, EMPTY_PASSWORD, &values);
}

pl_err pl_tee_tpm_input_pcr(unsigned *out)
{
    uint32_t mask = 0;
    PL_TRY(pcr_setting(&mask, "PLEIAD_TPM_INPUT_PCR", DEFAULT_INPUT_PCR));
    *out = (unsigned)__builtin_ffs((int)mask) - 1;
    return PL_OK;
}

pl_err pl_tee_tpm_input(uint8_t out[static PL_TEE_DIGEST_BYTES])
{
    struct pl_tee_files files PL_CLEANUP(pl_tee_files_free) = {
        .mem = pl_wr_heap(PL_TEE_FILES_BYTES_MAX)};
    memset(out, 0, PL_TEE_DIGEST_BYTES);
    return pl_tee_files_listed(&files, out);
}
