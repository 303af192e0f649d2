/* The Nitro Secure Module of an EC2 instance, which is reached through its TPM. A vendor command
 * replaces the request in an NV index by the response. Neither is secret, so there is no password.
 */
#include "platform/tee/internal.h"
#include "platform/tee/tss.h"

#include "base/cbor.h"

#include <stdlib.h>
#include <string.h>

enum {
    NITRO = 0x4e697472, /* the first four letters of "NitroTPM" */
    NSM_REQUEST = 0x20000001,
    MESSAGE_INDEX = 0x01000e50,
    MESSAGE_BYTES = 8192,
    PASSWORD_BYTES = 9, /* an authorization with the empty password */
    COMMAND_BYTES = 22 + PASSWORD_BYTES,
};

/* Anybody may ask for a proof, and the command means something else on another maker's TPM. */
static pl_err check_maker(struct pl_tss *tss)
{
    TPMS_CAPABILITY_DATA *data = NULL;
    PL_TRY(PL_TSS(tss, GetCapability, NO_SESSIONS, TPM2_CAP_TPM_PROPERTIES, TPM2_PT_VENDOR_STRING_1,
                  1, NULL, &data));
    const bool nitro = data->data.tpmProperties.tpmProperty[0].value == NITRO;
    free(data);
    return nitro ? PL_OK : pl_tee_explain(PL_FAIL(TEE_NONE), "%s is not a NitroTPM", tss->address);
}

/* tpm2-tss has no function for a vendor command. */
static pl_err send_vendor_command(struct pl_tss *tss)
{
    uint8_t bytes[TPM2_MAX_RESPONSE_SIZE] = {0};
    size_t n = sizeof(bytes);
    struct pl_wr w = pl_wr_fixed(bytes, COMMAND_BYTES);
    const TSS2_TCTI_CONTEXT_COMMON_V1 *tcti = (const void *)tss->tcti;
    pl_wr_be16(&w, TPM2_ST_SESSIONS);
    pl_wr_be32(&w, COMMAND_BYTES);
    pl_wr_be32(&w, NSM_REQUEST);
    pl_wr_be32(&w, MESSAGE_INDEX); /* the index authorizes its own use */
    pl_wr_be32(&w, MESSAGE_INDEX);
    pl_wr_be32(&w, PASSWORD_BYTES);
    pl_wr_be32(&w, TPM2_RS_PW); /* the nonce, the attributes and the password stay zero */
    PL_TRY(pl_tss_check(tss, "transmit", tcti->transmit(tss->tcti, COMMAND_BYTES, bytes)));
    PL_TRY(
        pl_tss_check(tss, "receive", tcti->receive(tss->tcti, &n, bytes, TSS2_TCTI_TIMEOUT_BLOCK)));
    struct pl_rd r = pl_rd(pl_span(bytes, n));
    pl_rd_bytes(&r, sizeof(TPM2_ST) + sizeof(UINT32));
    const TSS2_RC rc = pl_rd_be32(&r);
    return pl_tss_check(tss, "NSM request", r.bad ? TSS2_TCTI_RC_MALFORMED_RESPONSE : rc);
}

static pl_err use_index(struct pl_tss *tss, struct pl_wr *out, ESYS_TR index,
                        struct pl_span request)
{
    TPM2B_MAX_NV_BUFFER message = {.size = (UINT16)request.n};
    PL_ASSERT(request.n <= sizeof(message.buffer));
    memcpy(message.buffer, request.p, request.n);
    PL_TRY(PL_TSS(tss, NV_Write, index, index, EMPTY_PASSWORD, &message, 0));
    PL_TRY(send_vendor_command(tss));
    PL_TRY(pl_tss_nv_read(tss, out, index, index, 0));
    struct pl_rd r = pl_rd(pl_wr_span(out));
    pl_cbor_skip(&r);
    out->n -= pl_rd_left(&r); /* the rest of the index is padding */
    return PL_OK;
}

static pl_err remove_index(struct pl_tss *tss, ESYS_TR index)
{
    return PL_TSS(tss, NV_UndefineSpace, ESYS_TR_RH_OWNER, index, EMPTY_PASSWORD);
}

static pl_err exchange(struct pl_wr *out, struct pl_span request)
{
    static const TPM2B_NV_PUBLIC public = {
        .nvPublic = {.nvIndex = MESSAGE_INDEX,
                     .nameAlg = TPM2_ALG_SHA256,
                     .attributes = TPMA_NV_AUTHREAD | TPMA_NV_AUTHWRITE,
                     .dataSize = MESSAGE_BYTES}};
    /* The kernel's resource manager refuses commands that the TPM does not list. */
    struct pl_tss tss PL_CLEANUP(pl_tss_close) = {.address = "device:/dev/tpm0"};
    ESYS_TR index = ESYS_TR_NONE;
    PL_TRY(pl_tss_open(&tss));
    PL_TRY(check_maker(&tss));
    if (PL_TSS(&tss, TR_FromTPMPublic, MESSAGE_INDEX, NO_SESSIONS, &index) == PL_OK)
        PL_TRY(remove_index(&tss, index)); /* an interrupted request left it */
    PL_TRY(PL_TSS(&tss, NV_DefineSpace, ESYS_TR_RH_OWNER, EMPTY_PASSWORD, &(TPM2B_AUTH){0}, &public,
                  &index));
    const pl_err e = use_index(&tss, out, index, request);
    const pl_err removed = remove_index(&tss, index);
    return e == PL_OK ? removed : e;
}

pl_err pl_nitro_tpm_document(struct pl_wr *out, const uint8_t *report_data)
{
    static const struct pl_nsm_channel channel = {"NitroTPM", exchange};
    return pl_nsm_document(out, &channel, report_data);
}
