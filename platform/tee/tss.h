/* A connection to a TPM through tpm2-tss. The libraries are loaded at run time, so a program that
 * uses no TPM neither needs nor maps them. */
#ifndef PL_PLATFORM_TEE_TSS_H
#define PL_PLATFORM_TEE_TSS_H

#include "base/base.h"

#include <tss2/tss2_esys.h>
#include <tss2/tss2_mu.h>
#include <tss2/tss2_rc.h>
#include <tss2/tss2_tctildr.h>

#define PL_TSS_FUNCTIONS(X)                                                                        \
    X(ESYS, Esys_ActivateCredential)                                                               \
    X(ESYS, Esys_ContextLoad)                                                                      \
    X(ESYS, Esys_ContextSave)                                                                      \
    X(ESYS, Esys_CreatePrimary)                                                                    \
    X(ESYS, Esys_Finalize)                                                                         \
    X(ESYS, Esys_FlushContext)                                                                     \
    X(ESYS, Esys_GetCapability)                                                                    \
    X(ESYS, Esys_HMAC)                                                                             \
    X(ESYS, Esys_Initialize)                                                                       \
    X(ESYS, Esys_NV_DefineSpace)                                                                   \
    X(ESYS, Esys_NV_Read)                                                                          \
    X(ESYS, Esys_NV_ReadPublic)                                                                    \
    X(ESYS, Esys_NV_UndefineSpace)                                                                 \
    X(ESYS, Esys_NV_Write)                                                                         \
    X(ESYS, Esys_PCR_Extend)                                                                       \
    X(ESYS, Esys_PCR_Read)                                                                         \
    X(ESYS, Esys_PolicyGetDigest)                                                                  \
    X(ESYS, Esys_PolicyPCR)                                                                        \
    X(ESYS, Esys_PolicySecret)                                                                     \
    X(ESYS, Esys_Quote)                                                                            \
    X(ESYS, Esys_ReadPublic)                                                                       \
    X(ESYS, Esys_StartAuthSession)                                                                 \
    X(ESYS, Esys_TRSess_SetAttributes)                                                             \
    X(ESYS, Esys_TR_FromTPMPublic)                                                                 \
    X(MU, Tss2_MU_TPMT_PUBLIC_Marshal)                                                             \
    X(MU, Tss2_MU_TPMT_SIGNATURE_Marshal)                                                          \
    X(RC, Tss2_RC_Decode)                                                                          \
    X(TCTILDR, Tss2_TctiLdr_Finalize)                                                              \
    X(TCTILDR, Tss2_TctiLdr_Initialize)

#define NO_SESSIONS    ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE
#define EMPTY_PASSWORD ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE

struct pl_tss {
    const char *address; /* the TCTI's configuration, for messages */
    TSS2_TCTI_CONTEXT *tcti;
    ESYS_CONTEXT *esys;
// NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is the name being declared
#define PL_TSS_MEMBER(library, name) typeof(name) *name;
    PL_TSS_FUNCTIONS(PL_TSS_MEMBER)
#undef PL_TSS_MEMBER
};

/* Loads tpm2-tss and connects to the TPM that PLEIAD_TPM names. `tss` must be zeroed, except that
 * `address` may give another default. It must be closed even after an error. */
PL_CHECKED pl_err pl_tss_open(struct pl_tss *tss);
void pl_tss_close(struct pl_tss *tss);
/* Converts the result of a TPM command to an error whose detail names the command. */
PL_CHECKED pl_err pl_tss_check(const struct pl_tss *tss, const char *command, TSS2_RC rc);
/* Calls Esys_<command> on this connection, and checks the result. */
#define PL_TSS(tss, command, ...)                                                                  \
    pl_tss_check((tss), #command, (tss)->Esys_##command((tss)->esys, __VA_ARGS__))
/* Removes a transient object or a session from the TPM. ESYS_TR_NONE is allowed. */
void pl_tss_flush(const struct pl_tss *tss, ESYS_TR handle);
/* Appends a whole NV index, authorized by the empty password of `reader`. TEE_SETUP unless the
 * index has all of the `required` attributes. */
PL_CHECKED pl_err pl_tss_nv_read(struct pl_tss *tss, struct pl_wr *out, ESYS_TR reader,
                                 ESYS_TR index, TPMA_NV required);

#endif
