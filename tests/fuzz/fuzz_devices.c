/* What the devices of SEV-SNP, TDX, Gramine and a TPM say to their back ends, and what a machine
 * says to the desk that enrols it. The first byte selects one. The rest is named files, which also
 * stand for environment variables, the result of an ioctl, and the responses to TPM commands. */
#include "named_files.h"

#include "attest/tpm/tpm.h"
#include "platform/tee/internal.h"
#include "platform/tee/tss.h"
#include "tools/image/image.h"
#include "tools/tee/tpm_ca.h"

#include <linux/sev-guest.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

static struct pl_crypto *crypto;

/* ---- Device files ---------------------------------------------------------------------------- */

static bool is_device(const char *path)
{
    return strncmp(path, "/dev/", strlen("/dev/")) == 0 ||
           strncmp(path, "/sys/", strlen("/sys/")) == 0;
}

int __real_access(const char *path, int mode);
FUZZ_DOUBLE(int, access, (const char *path, int mode))
{
    return is_device(path) ? 0 : __real_access(path, mode);
}

int __real_mkdir(const char *path, mode_t mode);
FUZZ_DOUBLE(int, mkdir, (const char *path, mode_t mode))
{
    return is_device(path) ? 0 : __real_mkdir(path, mode);
}

int __real_rmdir(const char *path);
FUZZ_DOUBLE(int, rmdir, (const char *path)) { return is_device(path) ? 0 : __real_rmdir(path); }

FUZZ_DOUBLE(pl_err, pl_tsm_available, (void)) { return PL_OK; }

FUZZ_DOUBLE(pl_err, pl_tee_write, (const char *path, struct pl_span bytes))
{
    FUZZ_CHECK(is_device(path) && bytes.n <= 4096);
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_tee_ioctl, (const char *path, unsigned long request, void *argument))
{
    const struct snp_guest_request_ioctl *snp = argument;
    const bool is_snp = request == SNP_GET_DERIVED_KEY;
    const size_t room = is_snp ? sizeof(struct snp_derived_key_resp) : _IOC_SIZE(request);
    const struct pl_span result = named_file("ioctl");
    (void)path;
    PL_REQUIRE(result.n, TEE_DEVICE);
    memcpy(is_snp ? (void *)(uintptr_t)snp->resp_data : argument, result.p,
           result.n < room ? result.n : room);
    return PL_OK;
}

/* The back ends use no more than a few values at a time. */
FUZZ_DOUBLE(const char *, pl_tee_setting, (const char *variable, const char *otherwise))
{
    static char values[8][256];
    static unsigned next;
    const struct pl_span text = named_file(variable);
    char *value = values[next++ % 8];
    const size_t n = text.n < sizeof(*values) ? text.n : 0;
    if (n == 0 || !text.p[0])
        return otherwise;
    memcpy(value, text.p, n);
    value[n] = '\0';
    return value;
}

static void use(const struct pl_tee_backend *backend, struct pl_span in)
{
    static const uint8_t report_data[PL_TEE_REPORT_DATA_BYTES];
    struct pl_wr evidence PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    struct pl_tee_files files PL_CLEANUP(pl_tee_files_free) = {
        .mem = pl_wr_heap(PL_TEE_FILES_BYTES_MAX)};
    char sealer[PL_TEE_SEALER_SIZE] = "";
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    struct pl_tee_self self;
    void *device = NULL;
    named_files = in;
    if (backend->open(&device, &self) != PL_OK)
        return;
    FUZZ_CHECK(self.measurements >= 2);
    if (backend->evidence(device, &evidence, report_data, 0) == PL_OK)
        FUZZ_CHECK(!evidence.bad);
    FUZZ_CHECK(pl_err_code(backend->measured(device, &files)) != PL_E_BUG);
    char *previous = fuzz_string(named_file("sealer")); /* from the host's disk */
    if (backend->sealer)
        backend->sealer(device, sealer, previous);
    if (backend->seal_key && backend != &pl_backend_tpm) {
        FUZZ_CHECK(pl_err_code(backend->seal_key(device, key, PL_LIT("l"), previous)) != PL_E_BUG);
        FUZZ_CHECK(pl_err_code(backend->seal_key(device, key, PL_LIT("l"), sealer)) != PL_E_BUG);
    }
    free(previous);
    backend->close(device);
}

static void read_snp(struct pl_span in) { use(&pl_backend_snp, in); }
static void read_tdx(struct pl_span in) { use(&pl_backend_tdx, in); }
static void read_gramine(struct pl_span in) { use(&pl_backend_gramine, in); }

/* ---- A TPM, whose responses tpm2-tss unmarshals ---------------------------------------------- */

/* Sets `out` to a new value of this type, read from the file of this name. */
#define RESPOND(type, name, out)                                                                   \
    do {                                                                                           \
        const struct pl_span bytes = named_file(name);                                             \
        type value = {0};                                                                          \
        if (!bytes.n || Tss2_MU_##type##_Unmarshal(bytes.p, bytes.n, NULL, &value) != 0)           \
            return TSS2_ESYS_RC_MALFORMED_RESPONSE;                                                \
        FUZZ_CHECK(((out) = malloc(sizeof(value))));                                               \
        *(out) = value;                                                                            \
    } while (0)

// NOLINTBEGIN(misc-unused-parameters): tpm2-tss prescribes them
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define SESSIONS                  ESYS_TR first, ESYS_TR second, ESYS_TR third
#define COMMAND(name, parameters) static TSS2_RC name parameters

COMMAND(read_pcrs, (ESYS_CONTEXT * esys, SESSIONS, const TPML_PCR_SELECTION *wanted,
                    UINT32 *out_counter, TPML_PCR_SELECTION **out_selection, TPML_DIGEST **out))
{
    RESPOND(TPML_DIGEST, "pcrs", *out);
    return 0;
}

COMMAND(find_handle, (ESYS_CONTEXT * esys, TPM2_HANDLE handle, SESSIONS, ESYS_TR *out))
{
    *out = handle;
    return 0;
}

COMMAND(read_key, (ESYS_CONTEXT * esys, ESYS_TR key, SESSIONS, TPM2B_PUBLIC **out,
                   TPM2B_NAME **out_name, TPM2B_NAME **out_qualified))
{
    TPMT_PUBLIC *area = NULL;
    RESPOND(TPMT_PUBLIC, "key", area);
    FUZZ_CHECK((*out = malloc(sizeof(**out))));
    (*out)->publicArea = *area;
    free(area);
    return 0;
}

COMMAND(quote, (ESYS_CONTEXT * esys, ESYS_TR key, SESSIONS, const TPM2B_DATA *data,
                const TPMT_SIG_SCHEME *scheme, const TPML_PCR_SELECTION *selection,
                TPM2B_ATTEST **out, TPMT_SIGNATURE **out_signature))
{
    RESPOND(TPM2B_ATTEST, "quote", *out);
    FUZZ_CHECK((*out_signature = calloc(1, sizeof(**out_signature))));
    (*out_signature)->sigAlg = TPM2_ALG_ECDSA;
    return 0;
}

COMMAND(describe_index, (ESYS_CONTEXT * esys, ESYS_TR index, SESSIONS, TPM2B_NV_PUBLIC **out,
                         TPM2B_NAME **out_name))
{
    RESPOND(TPM2B_NV_PUBLIC, "index", *out);
    return 0;
}

COMMAND(read_index, (ESYS_CONTEXT * esys, ESYS_TR auth, ESYS_TR index, SESSIONS, UINT16 n,
                     UINT16 at, TPM2B_MAX_NV_BUFFER **out))
{
    RESPOND(TPM2B_MAX_NV_BUFFER, "contents", *out);
    return 0;
}

COMMAND(read_capability, (ESYS_CONTEXT * esys, SESSIONS, TPM2_CAP kind, UINT32 property, UINT32 n,
                          TPMI_YES_NO *out_more, TPMS_CAPABILITY_DATA **out))
{
    RESPOND(TPMS_CAPABILITY_DATA, "capability", *out);
    return 0;
}

COMMAND(define_index, (ESYS_CONTEXT * esys, ESYS_TR owner, SESSIONS, const TPM2B_AUTH *password,
                       const TPM2B_NV_PUBLIC *public, ESYS_TR *out))
{
    return 0;
}

COMMAND(write_index, (ESYS_CONTEXT * esys, ESYS_TR auth, ESYS_TR index, SESSIONS,
                      const TPM2B_MAX_NV_BUFFER *data, UINT16 at))
{
    return 0;
}

COMMAND(remove_index, (ESYS_CONTEXT * esys, ESYS_TR owner, ESYS_TR index, SESSIONS)) { return 0; }
COMMAND(transmit, (TSS2_TCTI_CONTEXT * tcti, size_t n, const uint8_t *command)) { return 0; }

COMMAND(receive, (TSS2_TCTI_CONTEXT * tcti, size_t *n, uint8_t *out, int32_t timeout))
{
    struct pl_wr w = pl_wr_fixed(out, *n);
    pl_wr_bytes(&w, named_file("vendor"));
    *n = w.n;
    return 0;
}

static void disconnect(TSS2_TCTI_CONTEXT **tcti) {}
static const char *describe_error(TSS2_RC rc) { return "error"; }
#pragma GCC diagnostic pop
// NOLINTEND(misc-unused-parameters)

FUZZ_DOUBLE(pl_err, pl_tss_open, (struct pl_tss * tss))
{
    static TSS2_TCTI_CONTEXT_COMMON_V1 tcti = {.transmit = transmit, .receive = receive};
    *tss = (struct pl_tss){.address = "double",
                           .tcti = (void *)&tcti,
                           .Tss2_TctiLdr_Finalize = disconnect,
                           .Esys_GetCapability = read_capability,
                           .Esys_NV_DefineSpace = define_index,
                           .Esys_NV_UndefineSpace = remove_index,
                           .Esys_NV_Write = write_index,
                           .Esys_NV_Read = read_index,
                           .Esys_NV_ReadPublic = describe_index,
                           .Esys_PCR_Read = read_pcrs,
                           .Esys_Quote = quote,
                           .Esys_ReadPublic = read_key,
                           .Esys_TR_FromTPMPublic = find_handle,
                           .Tss2_MU_TPMT_PUBLIC_Marshal = Tss2_MU_TPMT_PUBLIC_Marshal,
                           .Tss2_MU_TPMT_SIGNATURE_Marshal = Tss2_MU_TPMT_SIGNATURE_Marshal,
                           .Tss2_RC_Decode = describe_error};
    return PL_OK;
}

/* The key is a persistent one, which needs fewer commands. */
static void read_tpm(struct pl_span in)
{
    static char log[] = "TSS2_LOG=all+none";
    struct pl_wr endorsement PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    FUZZ_CHECK(putenv(log) == 0);
    named_files = in;
    if (!__wrap_pl_tee_setting("PLEIAD_TPM_KEY", NULL))
        return;
    use(&pl_backend_tpm, in);
    FUZZ_CHECK(pl_err_code(pl_tee_tpm_endorsement(&endorsement)) != PL_E_BUG);
    FUZZ_CHECK(pl_err_code(pl_tee_tpm_proof(&proof, named_file("request"))) != PL_E_BUG);
}

/* ---- Enrolment ------------------------------------------------------------------------------- */

bool tool_exists(const char *path) { return named_file(path).p != NULL; }

/* The steps of `pleiad image enrol` that read the machine's answers or the authority's key. What
 * the authority issues is a certificate for the key. */
static void read_enrolment(struct pl_span in)
{
    static const struct tool_home home;
    static const uint8_t secret[IMAGE_SECRET_BYTES];
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    named_files = in;
    const struct pl_span key = named_file("public"), endorsement = named_file("endorsement");
    if (pl_tpm_ak_spki(&spki, key) != PL_OK)
        return;
    if (endorsement.n && !endorsement_check(endorsement, named_file("issuers")))
        FUZZ_CHECK(endorsement_challenge(crypto, &out, endorsement, key, secret) != PL_OK || out.n);
    out.n = 0;
    if (tool_tpm_ca_certify(&home, &out, pl_wr_span(&spki), "host", PL_PROVIDER_AWS, 1) == PL_OK &&
        pl_certs_der(&der, pl_wr_span(&out)) == PL_OK)
        FUZZ_CHECK(memmem(der.p, der.n, spki.p, spki.n));
}

static void read_authority(struct pl_span evidence)
{
    uint8_t digest[PL_SHA256_BYTES];
    bool found = false;
    if (tool_tpm_ca_of(&found, digest, evidence) == PL_OK && found)
        FUZZ_CHECK(pl_span_contains(evidence, "Pleiad TPM enrolment CA"));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'s', read_snp},
                                                 {'x', read_tdx},
                                                 {'g', read_gramine},
                                                 {'t', read_tpm},
                                                 {'e', read_enrolment},
                                                 {'a', read_authority},
                                                 {0}};
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    return fuzz_one_of(parsers, data, size);
}

/* tools/attest/roots.c is linked for its reader of files, and gets no options. */
const char *tool_text(const struct tool *t, const char *name)
{
    (void)t, (void)name;
    return NULL;
}
